//! Reads maps as Compose has them: nearly every key is optional, and many values have a short and a long form.
//! A `path` is a key, or several with dots between them.

use super::{Reader, excerpt};
use crate::yaml::{Key, Position, Value, YamlNode};

impl Reader {
    /// Checks the keys of a map. Those in `left_out` are ignored with a warning. Any other key is an error, unless it
    /// is `known` or an extension, which begins with `x-`.
    pub(crate) fn compose_keys(&mut self, node: &YamlNode, context: &str, known: &[&str], left_out: &[&str]) {
        for (key, _) in self.entries(node, context) {
            let name = key.name.as_str();
            if left_out.contains(&name) {
                self.warn(key.position, format!("{context}: `{name}` is left out"));
            } else if !known.contains(&name) && !name.starts_with("x-") {
                let message = format!(
                    "{context}: `{}` is not supported; known here: {}",
                    excerpt(name),
                    known.join(", ")
                );
                self.error(key.position, message);
            }
        }
    }

    /// Reads a value that is either a plain text (the short form) or a map (the long form). Of a map it returns the
    /// text under the first key of `known`.
    pub(crate) fn short_or_long<'n>(
        &mut self,
        node: &'n YamlNode,
        context: &str,
        known: &[&str],
        left_out: &[&str],
    ) -> Option<&'n str> {
        if let Some(text) = node.as_text() {
            return Some(text);
        }
        self.compose_keys(node, context, known, left_out);
        let main_key = known.first()?;
        if node.get(main_key).is_none() {
            self.error(node.position, format!("{context}: `{main_key}` is missing"));
        }
        self.text_at(node, main_key)
    }

    pub(crate) fn text_at<'n>(&mut self, node: &'n YamlNode, path: &str) -> Option<&'n str> {
        self.text(node.get(path)?, path)
    }

    pub(crate) fn boolean_at(&mut self, node: &YamlNode, path: &str) -> Option<bool> {
        self.boolean(node.get(path)?, path)
    }

    pub(crate) fn entries_at<'n>(&mut self, node: &'n YamlNode, path: &str) -> &'n [(Key, YamlNode)] {
        node.get(path).map(|map| self.entries(map, path)).unwrap_or_default()
    }

    /// Up to `most` items of a list. A plain value counts as a list of one.
    pub(crate) fn items_at<'n>(&mut self, node: &'n YamlNode, path: &str, most: usize) -> &'n [YamlNode] {
        let Some(node) = node.get(path) else { return &[] };
        let items = match node.value {
            Value::Scalar(_) => std::slice::from_ref(node),
            _ => self.list(node, path),
        };
        if let Some(surplus) = items.get(most) {
            self.error(surplus.position, format!("{path}: the most entries are {most}"));
        }
        &items[..items.len().min(most)]
    }

    /// The entry of a top-level section that a service refers to at `position`.
    pub(crate) fn definition<'n>(
        &mut self,
        root: &'n YamlNode,
        section: &str,
        name: &str,
        position: Position,
    ) -> Option<&'n YamlNode> {
        let entry = self.entries_at(root, section).iter().find(|(key, _)| key.name == name);
        if entry.is_none() {
            self.error(position, format!("`{}` is missing in the top-level `{section}`", excerpt(name)));
        }
        entry.map(|(_, node)| node)
    }
}
