//! Translates a file of the Compose specification to a deployment. `docs/guides/compose.md` lists the keys.

mod dependencies;
mod draft;
mod health;
mod health_command;
mod image;
mod keys;
mod mounts;
mod network;
mod outside;
mod ports;
mod process;
mod secrets;
mod size;
mod units;
mod variables;

use crate::deployment::DeploymentService;
use crate::diagnostic::Diagnostics;
use crate::limits::MAX_SERVICES;
use crate::parse::reader::Reader;
use crate::project::{Project, Surroundings};
use crate::yaml::{Key, YamlNode};
use crate::{usual_terms, validate};

use draft::Draft;
use health::HealthCheck;
use variables::Variables;

pub(crate) fn read(mut root: YamlNode, surroundings: &dyn Surroundings) -> Result<Project, Diagnostics> {
    let mut reader = Reader::default();
    let variables = Variables::read(surroundings, &mut reader);
    variables.fill_in(&mut root, &mut reader);
    keys::check_root(&root, &mut reader);

    let mut drafts = Vec::new();
    for (key, node) in enabled_services(&root, &variables, &mut reader) {
        keys::check_service(key, node, &mut reader);
        let mut draft = Draft::new(key, node, &mut reader);
        network::read_aliases(&mut draft, &mut reader);
        image::read(&mut draft, &root, &variables, &mut reader);
        size::read(&mut draft, &mut reader);
        draft.service.env = variables.of_service(node, &mut reader);
        draft.service.expose = ports::read(node, &mut reader);
        mounts::read(&mut draft, &root, surroundings, &mut reader);
        secrets::read(&mut draft, &root, &variables, &mut reader);
        mounts::check_copies(&draft, surroundings, &mut reader);
        process::read(&mut draft, &mut reader);
        draft.health_check = HealthCheck::read(node, &draft.service, &key.name, &mut reader);
        draft.dependencies = dependencies::read(node, &root, &mut reader);
        drafts.push(draft);
    }
    mounts::refuse_shared(&drafts, &mut reader);
    network::connect(&mut drafts, surroundings, &mut reader);

    let services: Vec<_> = drafts.into_iter().map(|draft| finish(draft, &mut reader)).collect();
    let name = reader.text_at(&root, "name").map(str::to_owned);
    if reader.has_errors() {
        return reader.finish(None);
    }
    let mut deployment = usual_terms::deployment(services, Vec::new())
        .map_err(|why| Diagnostics(vec![root.position.error(why)]))?;
    deployment.name = name;
    reader.finish(Some(deployment))
}

/// The services without a profile, and those with one that `COMPOSE_PROFILES` names.
fn enabled_services<'n>(
    root: &'n YamlNode,
    variables: &Variables<'_>,
    reader: &mut Reader,
) -> Vec<&'n (Key, YamlNode)> {
    let active = variables.get("COMPOSE_PROFILES").unwrap_or_default();
    let is_active = |profile: &String| active.split(',').any(|name| name == "*" || name.trim() == profile);
    let mut enabled = Vec::new();
    for entry @ (key, node) in reader.entries_at(root, "services") {
        let profiles = node.get("profiles").map(|node| reader.strings(node, "profiles")).unwrap_or_default();
        if profiles.is_empty() || profiles.iter().any(is_active) {
            enabled.push(entry);
        } else {
            reader.warn(
                key.position,
                "this service is left out, since COMPOSE_PROFILES names none of its profiles",
            );
        }
    }
    if let Some((key, _)) = enabled.get(MAX_SERVICES) {
        reader.error(key.position, format!("a lease cannot have more than {MAX_SERVICES} services"));
    }
    enabled.truncate(MAX_SERVICES);
    enabled
}

/// Completes a service whose ports are known.
fn finish(mut draft: Draft<'_>, reader: &mut Reader) -> DeploymentService {
    if let Some(check) = draft.health_check.take() {
        let host = check.host();
        let ready = check.into_ready(&draft.service.expose, reader);
        draft.behaviour.ready_host = host.filter(|_| ready.http.is_some());
        draft.service.ready = Some(ready);
    }
    draft.behaviour.write_to(&mut draft.service.env);
    reader.builds.extend(image::take_build(&mut draft));
    if !reader.has_errors() {
        reader.check(draft.key.position, validate::check_alone(&draft.service));
    }
    DeploymentService { service: draft.service, secrets: draft.secrets }
}
