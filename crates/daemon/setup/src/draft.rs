//! A new configuration: a daemon's commented template, in which single settings are replaced.

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use toml::Value;

/// The text of a configuration that is not written yet.
#[derive(Debug, Clone)]
pub struct Draft {
    lines: Vec<String>,
    /// The keys whose values the owner gave on the command line.
    chosen: BTreeSet<String>,
}

impl Draft {
    /// Begins with the text of a template, or of a configuration.
    #[must_use]
    pub fn new(template: &str) -> Self {
        Self { lines: template.lines().map(str::to_owned).collect(), chosen: BTreeSet::new() }
    }

    /// Sets a key such as `public.domain` to the owner's value.
    pub(crate) fn choose(&mut self, key: &str, value: &Value) {
        self.set(key, value);
        self.chosen.insert(key.to_owned());
    }

    /// Whether the owner gave this key's value, or its whole table.
    #[must_use]
    pub fn is_chosen(&self, key: &str) -> bool {
        self.chosen.iter().any(|chosen| key == chosen || key.starts_with(&format!("{chosen}.")))
    }

    /// Sets a key to a detected value, unless the owner gave one.
    pub fn suggest(&mut self, key: &str, value: impl Into<Value>) {
        if !self.is_chosen(key) {
            self.set(key, &value.into());
        }
    }

    /// The whole file.
    #[must_use]
    pub fn text(&self) -> String {
        self.lines.join("\n") + "\n"
    }

    /// Replaces the key's line, which may be a commented example, so that the explanation above it stays.
    fn set(&mut self, key: &str, value: &Value) {
        let (table, name) = key.rsplit_once('.').unwrap_or(("", key));
        let setting = format!("{name} = {value}");
        let Some(start) = self.start_of(table) else {
            self.lines.extend([String::new(), format!("[{table}]"), setting]);
            return;
        };
        let assignment = format!("{name} = ");
        let body = || self.lines[start..].iter().take_while(|line| !is_header(line));
        let in_force = body().position(|line| line.starts_with(&assignment));
        match in_force.or_else(|| body().position(|line| uncommented(line).starts_with(&assignment))) {
            Some(offset) => self.lines[start + offset] = setting,
            None => self.lines.insert(start, setting),
        }
    }

    /// The index of the first line after a table's header. The keys outside of any table come first.
    fn start_of(&self, table: &str) -> Option<usize> {
        if table.is_empty() {
            return Some(0);
        }
        let header = format!("[{table}]");
        self.lines.iter().position(|line| *line == header).map(|index| index + 1)
    }
}

fn uncommented(line: &str) -> &str {
    line.strip_prefix("# ").unwrap_or(line)
}

/// Whether a line begins a table, which may be a commented example. A comment can also begin with a table's name.
fn is_header(line: &str) -> bool {
    uncommented(line).starts_with('[') && line.ends_with(']')
}
