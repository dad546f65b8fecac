//! Extracts typed values from YAML nodes and collects the problems, so that one run reports all of them.

mod paths;

use std::str::FromStr;

use iono_primitives::quantity::Size;

use crate::build::Build;
use crate::deployment::Deployment;
use crate::diagnostic::{Diagnostic, Diagnostics, Severity};
use crate::project::Project;
use crate::rules;
use crate::yaml::{Key, Position, Value, YamlNode};

/// Reads values and collects problems. `context` is the name of the section or key, with which messages begin.
#[derive(Default)]
pub(crate) struct Reader {
    pub(crate) diagnostics: Vec<Diagnostic>,
    /// The processor architecture, if a compute profile accepts only one.
    pub(crate) architecture: Option<&'static str>,
    /// Whether the placement that the services use has `attested: true`.
    pub(crate) attested: bool,
    /// The images that have to be made.
    pub(crate) builds: Vec<Build>,
}

/// A map whose keys were checked against the known ones.
pub(crate) struct Fields<'n> {
    pub(crate) position: Position,
    context: String,
    entries: &'n [(Key, YamlNode)],
}

impl<'n> Fields<'n> {
    /// The value of a key; `None` if it is missing or null.
    pub(crate) fn get(&self, key: &str) -> Option<&'n YamlNode> {
        let (_, node) = self.entries.iter().find(|(known, _)| known.name == key)?;
        (!matches!(node.value, Value::Null)).then_some(node)
    }

    /// The position of a key, also if its value is null.
    pub(crate) fn position_of(&self, key: &str) -> Option<Position> {
        self.entries.iter().find(|(known, _)| known.name == key).map(|(known, _)| known.position)
    }

    /// The value of a required key.
    pub(crate) fn require(&self, key: &str, reader: &mut Reader) -> Option<&'n YamlNode> {
        let node = self.get(key);
        if node.is_none() {
            let position = self.position_of(key).unwrap_or(self.position);
            reader.error(position, format!("{}: `{key}` is missing", self.context));
        }
        node
    }
}

impl Reader {
    /// The deployment with its warnings, or else all errors.
    pub(crate) fn finish(self, deployment: Option<Deployment>) -> Result<Project, Diagnostics> {
        let has_errors = self.has_errors();
        let mut diagnostics = self.diagnostics;
        diagnostics.sort_by_key(|diagnostic| (diagnostic.line, diagnostic.column));
        diagnostics.dedup();
        match deployment {
            Some(mut deployment) if !has_errors => {
                (deployment.unavailable, deployment.warnings) =
                    diagnostics.into_iter().partition(|found| found.severity == Severity::Unavailable);
                Ok(Project { deployment, builds: self.builds, architecture: self.architecture })
            }
            _ => {
                diagnostics.retain(|diagnostic| diagnostic.severity == Severity::Error);
                Err(Diagnostics(diagnostics))
            }
        }
    }

    pub(crate) fn error(&mut self, position: Position, message: impl Into<String>) {
        self.diagnostics.push(position.error(message));
    }

    pub(crate) fn unavailable(&mut self, position: Position, message: impl Into<String>) {
        self.diagnostics.push(position.unavailable(message));
    }

    pub(crate) fn warn(&mut self, position: Position, message: impl Into<String>) {
        self.diagnostics.push(position.warning(message));
    }

    pub(crate) fn has_errors(&self) -> bool {
        self.diagnostics.iter().any(|diagnostic| diagnostic.severity == Severity::Error)
    }

    /// Reports a broken rule as an error at this position.
    pub(crate) fn check(&mut self, position: Position, result: Result<(), String>) {
        if let Err(message) = result {
            self.error(position, message);
        }
    }

    /// The entries of a map; null counts as an empty map.
    pub(crate) fn entries<'n>(&mut self, node: &'n YamlNode, context: &str) -> &'n [(Key, YamlNode)] {
        match &node.value {
            Value::Map(entries) => entries,
            Value::Null => &[],
            other => {
                self.error(node.position, format!("{context}: a map is needed here, not {}", other.kind()));
                &[]
            }
        }
    }

    /// A map in which every key must be one of `known`.
    pub(crate) fn fields<'n>(&mut self, node: &'n YamlNode, context: &str, known: &[&str]) -> Fields<'n> {
        let entries = self.entries(node, context);
        for (key, _) in entries {
            if !known.contains(&key.name.as_str()) {
                let known = known.join(", ");
                self.error(
                    key.position,
                    format!("{context}: unknown key `{}`; known here: {known}", excerpt(&key.name)),
                );
            }
        }
        Fields { position: node.position, context: context.to_owned(), entries }
    }

    /// The items of a list; null counts as an empty list.
    pub(crate) fn list<'n>(&mut self, node: &'n YamlNode, context: &str) -> &'n [YamlNode] {
        match &node.value {
            Value::List(items) => items,
            Value::Null => &[],
            other => {
                self.error(node.position, format!("{context}: a list is needed here, not {}", other.kind()));
                &[]
            }
        }
    }

    /// The text of a scalar.
    pub(crate) fn text<'n>(&mut self, node: &'n YamlNode, context: &str) -> Option<&'n str> {
        match &node.value {
            Value::Scalar(text) => Some(text),
            other => {
                self.error(
                    node.position,
                    format!("{context}: a plain value is needed here, not {}", other.kind()),
                );
                None
            }
        }
    }

    /// A list of scalars.
    pub(crate) fn strings(&mut self, node: &YamlNode, context: &str) -> Vec<String> {
        let items = self.list(node, context);
        items.iter().filter_map(|item| self.text(item, context).map(str::to_owned)).collect()
    }

    /// Parses a scalar; the error of the type becomes the message.
    pub(crate) fn parse<T>(&mut self, node: &YamlNode, context: &str) -> Option<T>
    where
        T: FromStr,
        T::Err: std::fmt::Display,
    {
        let text = self.text(node, context)?;
        match text.parse() {
            Ok(value) => Some(value),
            Err(why) => {
                self.error(node.position, format!("{context}: {why}"));
                None
            }
        }
    }

    /// A whole number from `least` to `most`.
    pub(crate) fn number(&mut self, node: &YamlNode, context: &str, least: u64, most: u64) -> Option<u64> {
        let text = self.text(node, context)?;
        match text.parse::<u64>() {
            Ok(number) if (least..=most).contains(&number) => Some(number),
            _ => {
                let text = excerpt(text);
                self.error(
                    node.position,
                    format!("{context}: `{text}` is no whole number from {least} to {most}"),
                );
                None
            }
        }
    }

    /// A number of bytes. Small numbers without a unit get a warning, as the unit was probably forgotten.
    pub(crate) fn size(&mut self, node: &YamlNode, context: &str) -> Option<Size> {
        let size = self.parse::<Size>(node, context)?;
        let text = self.text(node, context)?;
        if size.0 < 1 << 20 && text.bytes().all(|byte| byte.is_ascii_digit()) {
            let message =
                format!("{context}: `{text}` without a unit are bytes; write `{text}Mi` or `{text}Gi`");
            self.warn(node.position, message);
        }
        Some(size)
    }

    /// A time such as `2h`, `90min`, `1d` or `1mon`, in seconds from 1 to `most`.
    pub(crate) fn seconds(&mut self, node: &YamlNode, context: &str, most: u32) -> Option<u32> {
        let text = self.text(node, context)?;
        let (number, unit) = text.split_at(text.find(|c: char| !c.is_ascii_digit()).unwrap_or(text.len()));
        let unit: Option<u32> = match unit {
            "s" | "sec" => Some(1),
            "m" | "min" => Some(60),
            "h" => Some(3_600),
            "d" => Some(86_400),
            "w" => Some(7 * 86_400),
            "mon" => Some(30 * 86_400),
            _ => None,
        };
        let seconds = unit.and_then(|unit| number.parse::<u32>().ok()?.checked_mul(unit));
        let seconds = seconds.filter(|seconds| (1..=most).contains(seconds));
        if seconds.is_none() {
            let examples = match most / 86_400 {
                0 => format!("30s, 10min or 1h ({} h at most)", most / 3_600),
                days => format!("30min, 2h, 7d or 1mon ({days} days at most)"),
            };
            self.error(
                node.position,
                format!("{context}: `{}` is no time such as {examples}", excerpt(text)),
            );
        }
        seconds
    }

    /// The name of a volume, with `-` in place of `_`. Akash's files may have `_` in it, but container engines do not
    /// allow that.
    pub(crate) fn volume_name(&mut self, position: Position, written: &str) -> String {
        let name = written.replace('_', "-");
        if rules::label(&name).is_err() {
            self.check(position, rules::label(written));
        } else if name != written {
            self.warn(position, format!("the volume `{written}` is called `{name}` here"));
        }
        name
    }

    /// `true` or `false`.
    pub(crate) fn boolean(&mut self, node: &YamlNode, context: &str) -> Option<bool> {
        match self.text(node, context)? {
            text if text.eq_ignore_ascii_case("true") => Some(true),
            text if text.eq_ignore_ascii_case("false") => Some(false),
            text => {
                let text = excerpt(text);
                self.error(node.position, format!("{context}: `{text}` is neither true nor false"));
                None
            }
        }
    }
}

/// The beginning of a text for messages, with control characters escaped.
pub(crate) fn excerpt(text: &str) -> String {
    match text.char_indices().nth(60) {
        Some((end, _)) => format!("{}…", text[..end].escape_debug()),
        None => text.escape_debug().to_string(),
    }
}
