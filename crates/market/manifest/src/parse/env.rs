//! `env`: environment variables of a service, with warnings about likely mistakes. Messages never contain a value,
//! since it may be a password.

use std::collections::BTreeMap;

use crate::interpolate::Lookup;
use crate::limits::MAX_ENV;
use crate::yaml::{Position, ScalarStyle, Value, YamlNode};
use crate::{Secret, rules};

use super::reader::{Reader, excerpt};

/// Maximum length of a variable's name on Kubernetes, which also rejects `.` and names that begin with `..`.
const MAX_KUBERNETES_NAME: usize = 253;

/// Reads the list of `NAME=value`.
pub(crate) fn read(node: &YamlNode, reader: &mut Reader) -> BTreeMap<String, Secret> {
    let mut env = BTreeMap::new();
    let items = reader.list(node, "env");
    if items.len() > MAX_ENV {
        reader.error(node.position, format!("env: at most {MAX_ENV} variables"));
    }
    for item in items {
        let Some(entry) = reader.text(item, "env") else { continue };
        let (name, value) = entry.split_once('=').unwrap_or_else(|| {
            let name = excerpt(entry);
            reader.warn(
                item.position,
                format!("env: `{name}` has no value and stays empty; write `{name}=value`"),
            );
            (entry, "")
        });
        reader.check(item.position, rules::env_name(name));
        reader.check(item.position, rules::text(value));
        warn_about_mistakes(item, name, value, reader);
        if env.insert(name.to_owned(), Secret::new(value)).is_some() {
            reader.warn(item.position, format!("env: `{}` is set twice; this one counts", excerpt(name)));
        }
    }
    env
}

/// Applies a map or a list of `NAME=value` as Compose does: a name without a value gets its value from `lookup`, and is
/// removed from `variables` if `lookup` has none.
pub(crate) fn assign(
    variables: &mut BTreeMap<String, Secret>,
    node: &YamlNode,
    context: &str,
    lookup: Lookup<'_>,
    reader: &mut Reader,
) {
    let mut set = |name: &str, value: Option<&str>, position: Position, reader: &mut Reader| {
        if rules::env_name(name).is_err() {
            reader.error(
                position,
                format!("{context}: a name has letters, digits, _, - and ., and no digit first"),
            );
        }
        match value.map(str::to_owned).or_else(|| lookup(name)) {
            Some(value) => variables.insert(name.to_owned(), Secret::new(value)),
            None => variables.remove(name),
        };
    };
    if let Value::Map(entries) = &node.value {
        for (key, node) in entries {
            let value = if matches!(node.value, Value::Null) { None } else { reader.text(node, context) };
            set(&key.name, value, key.position, reader);
        }
        return;
    }
    for item in reader.list(node, context) {
        let Some(entry) = reader.text(item, context) else { continue };
        match entry.split_once('=') {
            Some((name, value)) => set(name, Some(value), item.position, reader),
            None => set(entry, None, item.position, reader),
        }
    }
}

/// Warns about valid entries that are probably mistakes.
fn warn_about_mistakes(item: &YamlNode, name: &str, value: &str, reader: &mut Reader) {
    if name == "." || name.starts_with("..") || name.len() > MAX_KUBERNETES_NAME {
        let message = format!("env: providers on Kubernetes refuse the name `{}`; rename it", excerpt(name));
        reader.warn(item.position, message);
    }
    let name = excerpt(name);
    let quoted = ['"', '\'']
        .iter()
        .any(|quote| value.len() > 1 && value.starts_with(*quote) && value.ends_with(*quote));
    if quoted && item.style != ScalarStyle::Other {
        let message =
            format!("env: the quotes are part of the value of `{name}`; write `- \"{name}=value\"`");
        reader.warn(item.position, message);
    }
    if item.style == ScalarStyle::TruncatedByComment {
        let message = format!(
            "env: the value of `{name}` ends before the ` #`, which begins a comment; write `- \"{name}=value\"` to keep it"
        );
        reader.warn(item.position, message);
    }
    if let Some(placeholder) = placeholder(value) {
        let message = format!(
            "env: nothing fills in `${{{}}}`, and `{name}` has it as it stands; write the value, or take it from a file \
             with `secrets`",
            excerpt(placeholder)
        );
        reader.warn(item.position, message);
    }
}

/// Name of the first placeholder in a text, written as in Compose files: `${NAME}` or `${NAME:-default}`.
pub(crate) fn placeholder(text: &str) -> Option<&str> {
    text.match_indices("${").find_map(|(start, _)| {
        let inner = &text[start + 2..];
        let end = inner.find(|c: char| !c.is_ascii_alphanumeric() && c != '_')?;
        (end > 0 && inner[end..].contains('}')).then(|| &inner[..end])
    })
}

#[cfg(test)]
mod tests {
    use super::placeholder;

    #[test]
    fn placeholders_are_found_by_name() {
        for (text, name) in [
            ("${NONCE}", Some("NONCE")),
            ("a-${DB_PASSWORD:-changeme}-b", Some("DB_PASSWORD")),
            ("${} ${A}", Some("A")),
            ("$NONCE", None),
            ("${open", None),
            ("$${}", None),
            ("", None),
        ] {
            assert_eq!(placeholder(text), name, "{text}");
        }
    }
}
