//! A service of a Compose file while it is translated.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use super::health::HealthCheck;
use crate::build::{Addition, BindMount, Dockerfile};
use crate::deployment::SecretSource;
use crate::lease::compose_behaviour::{ComposeBehaviour, is_host_name};
use crate::lease::{PullPolicy, Service, ServiceResources};
use crate::parse::reader::{Reader, excerpt};
use crate::rules;
use crate::yaml::{Key, Position, YamlNode};

pub(super) struct Draft<'n> {
    pub(super) key: &'n Key,
    pub(super) node: &'n YamlNode,
    pub(super) service: Service,
    pub(super) secrets: Vec<SecretSource>,
    pub(super) dockerfile: Option<Dockerfile>,
    pub(super) copies: Vec<ImageCopy>,
    /// The copies that stand in for bind mounts, by their targets.
    pub(super) bind_mounts: BTreeMap<String, BindMount>,
    pub(super) behaviour: ComposeBehaviour,
    /// Lines of a Dockerfile, for settings that a lease's manifest lacks.
    pub(super) instructions: Vec<Addition>,
    /// Where the service mounts each named volume, by the name in the file.
    pub(super) named_volumes: BTreeMap<&'n str, Position>,
    pub(super) health_check: Option<HealthCheck>,
    /// The services that this one depends on, by their names in the file.
    pub(super) dependencies: BTreeSet<String>,
}

/// A file or folder of the project that becomes part of the image.
pub(super) struct ImageCopy {
    pub(super) position: Position,
    pub(super) source: PathBuf,
    pub(super) target: String,
}

impl<'n> Draft<'n> {
    /// A service with only its name.
    pub(super) fn new(key: &'n Key, node: &'n YamlNode, reader: &mut Reader) -> Self {
        let name = label(&key.name);
        reader.check(key.position, rules::label(&name));
        let service = Service {
            name,
            image: String::new(),
            command: Vec::new(),
            args: Vec::new(),
            env: BTreeMap::new(),
            files: Vec::new(),
            credentials: None,
            pull_policy: PullPolicy::default(),
            count: 1,
            resources: ServiceResources { cpu: 0, memory: 0, ephemeral: 0, gpu: None },
            expose: Vec::new(),
            volumes: Vec::new(),
            init: false,
            user: None,
            ready: None,
            stop_grace: None,
            run_once: false,
            sealed: false,
        };
        let mut draft = Self {
            key,
            node,
            service,
            secrets: Vec::new(),
            dockerfile: None,
            copies: Vec::new(),
            bind_mounts: BTreeMap::new(),
            behaviour: ComposeBehaviour::default(),
            instructions: Vec::new(),
            named_volumes: BTreeMap::new(),
            health_check: None,
            dependencies: BTreeSet::new(),
        };
        draft.add_alias(&key.name);
        draft
    }

    /// Lets the other services reach it under a further name.
    pub(super) fn add_alias(&mut self, name: &str) {
        if is_host_name(name) && !name.eq_ignore_ascii_case(&self.service.name) {
            self.behaviour.aliases.insert(name.to_owned());
        }
    }

    /// All names under which the other services reach it.
    pub(super) fn host_names(&self) -> impl Iterator<Item = &String> {
        [&self.service.name, &self.key.name].into_iter().chain(&self.behaviour.aliases)
    }
}

/// A name of Compose as a name of a lease.
pub(super) fn label(name: &str) -> String {
    name.to_ascii_lowercase().replace(['_', '.'], "-")
}

/// Checks a text that becomes part of a Dockerfile, where these characters have a meaning.
pub(super) fn check_literal(text: &str) -> Result<(), String> {
    if text.is_empty() || text.contains(|c: char| c.is_control() || "\"'$\\".contains(c)) {
        return Err(format!("`{}` must not be empty, or have quotes, `$` or `\\`", excerpt(text)));
    }
    Ok(())
}
