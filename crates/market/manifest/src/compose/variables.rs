//! The variables that fill in a Compose file, and those that its services get.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::path::Path;

use super::outside::warn_if_outside;
use crate::diagnostic::Diagnostic;
use crate::env_file::{EnvFile, Syntax};
use crate::interpolate::{Lookup, interpolate};
use crate::limits::MAX_FILE_BYTES;
use crate::parse::env;
use crate::parse::reader::{Reader, excerpt};
use crate::project::Surroundings;
use crate::secret::Secret;
use crate::yaml::{Position, Value, YamlNode};

/// Largest number of env files of one service.
const MAX_ENV_FILES: usize = 16;
/// Maximum size in bytes of all values together, once their variables are filled in.
const MAX_FILLED_BYTES: usize = 4 * MAX_FILE_BYTES;

/// The tenant's environment, and after it the project's `.env`.
pub(super) struct Variables<'s> {
    pub(super) surroundings: &'s dyn Surroundings,
    of_project: BTreeMap<String, Secret>,
}

impl<'s> Variables<'s> {
    pub(super) fn read(surroundings: &'s dyn Surroundings, reader: &mut Reader) -> Self {
        let file = EnvSource {
            position: Position::START,
            path: ".env",
            is_required: false,
            syntax: Syntax::Compose,
        };
        Self {
            surroundings,
            of_project: file.read(surroundings, &|name| surroundings.variable(name), reader),
        }
    }

    pub(super) fn get(&self, name: &str) -> Option<String> {
        self.surroundings.variable(name).or_else(|| Some(self.of_project.get(name)?.expose().to_owned()))
    }

    /// Replaces the variables in all values. Keys stay as they are.
    pub(super) fn fill_in(&self, root: &mut YamlNode, reader: &mut Reader) {
        let mut filled_bytes = 0;
        let mut waiting = vec![root];
        while let Some(YamlNode { position, value, .. }) = waiting.pop() {
            match value {
                Value::Null => {}
                Value::List(items) => waiting.extend(items),
                Value::Map(entries) => waiting.extend(entries.iter_mut().map(|(_, value)| value)),
                Value::Scalar(text) => {
                    self.fill_in_text(text, *position, reader);
                    filled_bytes += text.len();
                }
            }
            if filled_bytes > MAX_FILLED_BYTES {
                reader.error(
                    *position,
                    format!("with its variables, the file has more than {MAX_FILLED_BYTES} bytes"),
                );
                return;
            }
        }
    }

    fn fill_in_text(&self, text: &mut String, position: Position, reader: &mut Reader) {
        let filled = match interpolate(text, &|name| self.get(name)) {
            Ok(filled) => filled,
            Err(why) => return reader.error(position, why),
        };
        if let Some(name) = filled.unset.first() {
            // The warning quotes the name only if it stands in braces. What follows a bare `$` may be the rest of a
            // password.
            let is_braced = text.contains(&format!("${{{name}}}"));
            let name = if is_braced { excerpt(name) } else { "after the `$`".to_owned() };
            reader.warn(position, format!("the variable {name} is not set and stays empty; set it in your shell or in .env, or write `$$` for a dollar sign"));
        }
        *text = filled.text;
    }

    /// Reads `env_file` from the top down, and then `environment`.
    pub(super) fn of_service(&self, service: &YamlNode, reader: &mut Reader) -> BTreeMap<String, Secret> {
        let mut all: BTreeMap<String, Secret> = BTreeMap::new();
        for item in reader.items_at(service, "env_file", MAX_ENV_FILES) {
            let Some(file) = EnvSource::of(item, reader) else { continue };
            let lookup = |name: &str| self.get(name).or_else(|| Some(all.get(name)?.expose().to_owned()));
            let of_file = file.read(self.surroundings, &lookup, reader);
            all.extend(of_file);
        }
        if let Some(node) = service.get("environment") {
            env::assign(&mut all, node, "environment", &|name| self.get(name), reader);
        }
        all
    }
}

/// An env file, and the place that names it.
struct EnvSource<'n> {
    position: Position,
    path: &'n str,
    is_required: bool,
    syntax: Syntax,
}

impl<'n> EnvSource<'n> {
    fn of(item: &'n YamlNode, reader: &mut Reader) -> Option<Self> {
        let path = reader.short_or_long(item, "env_file", &["path", "required", "format"], &[])?;
        let syntax = match reader.text_at(item, "format") {
            None => Syntax::Compose,
            Some("raw") => Syntax::Raw,
            Some(_) => {
                reader.error(item.position, "env_file: the only `format` is raw");
                return None;
            }
        };
        let is_required = reader.boolean_at(item, "required").unwrap_or(true);
        Some(Self { position: item.position, path, is_required, syntax })
    }

    fn read(
        &self,
        surroundings: &dyn Surroundings,
        lookup: Lookup<'_>,
        reader: &mut Reader,
    ) -> BTreeMap<String, Secret> {
        warn_if_outside(Path::new(self.path), self.position, reader);
        let path = excerpt(self.path);
        let bytes = surroundings.read(Path::new(self.path)).unwrap_or_else(|error| {
            // Python's virtual environments are often folders with the name `.env`.
            let is_absent = matches!(error.kind(), ErrorKind::NotFound | ErrorKind::IsADirectory);
            if self.is_required || !is_absent {
                reader.error(self.position, format!("cannot read the env file `{path}`: {error}"));
            }
            Vec::new()
        });
        let describe = |found: &Diagnostic| format!("{path}:{}: {}", found.line, found.message);
        let file = EnvFile::parse_as(self.syntax, &bytes, lookup).unwrap_or_else(|found| {
            reader.error(self.position, describe(&found));
            EnvFile::default()
        });
        for found in &file.warnings {
            reader.warn(self.position, describe(found));
        }
        file.variables
    }
}
