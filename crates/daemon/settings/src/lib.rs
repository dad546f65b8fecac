//! A daemon's settings: a TOML file, then environment variables such as `IONO_PROVIDER__SECTION__KEY`, then
//! `--set section.key=value`. The last one wins, and unknown keys are refused in all three.

use serde::de::DeserializeOwned;
use toml::{Table, Value};

/// Why settings cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum SettingsError {
    /// No TOML, an unknown key, a missing one, or a value of the wrong kind.
    #[error("{place}: {cause}")]
    Parse {
        /// The file with its line, or the overrides.
        place: String,
        /// The parser's error.
        cause: Box<toml::de::Error>,
    },
    /// An override that does not name a setting.
    #[error("`{0}` is no setting; write section.key=value, as in `--set bidding.enabled=false`")]
    Override(String),
}

/// Parses the text of the file `place` and applies the overrides. Only variables that begin with `prefix` count.
///
/// # Errors
/// [`SettingsError`] names the line, variable or assignment that is wrong. It contains no values, since a value can be a
/// password.
pub fn parse<T: DeserializeOwned>(
    place: &str,
    text: &str,
    prefix: &str,
    variables: impl IntoIterator<Item = (String, String)>,
    assignments: &[String],
) -> Result<T, SettingsError> {
    let in_file = |cause| error_in_file(place, text, cause);
    let mut table: Table = toml::from_str(text).map_err(in_file)?;
    for (name, value) in variables {
        if let Some(path) = name.strip_prefix(prefix) {
            let path: Vec<String> = path.split("__").map(str::to_ascii_lowercase).collect();
            insert(&mut table, &path, parse_value(&value)).ok_or(SettingsError::Override(name))?;
        }
    }
    for assignment in assignments {
        let (key, value) = parse_assignment(assignment)?;
        let path: Vec<String> = key.split('.').map(str::to_owned).collect();
        insert(&mut table, &path, value).ok_or(SettingsError::Override(key))?;
    }
    table.try_into().map_err(|cause| match toml::from_str::<T>(text) {
        // The merged table has no line numbers. If the file alone gives the same error, that one is reported with its
        // line.
        Err(alone) if alone.message() == cause.message() => in_file(alone),
        _ => SettingsError::Parse {
            place: format!("{place} with the overrides of environment and --set"),
            cause: Box::new(cause),
        },
    })
}

/// Splits the `section.key=value` of `--set` into the dotted key and its value.
///
/// # Errors
/// [`SettingsError::Override`] when there is no `=`.
pub fn parse_assignment(assignment: &str) -> Result<(String, Value), SettingsError> {
    let (key, value) =
        assignment.split_once('=').ok_or_else(|| SettingsError::Override(assignment.to_owned()))?;
    Ok((key.trim().to_owned(), parse_value(value.trim())))
}

/// An error that names the line's number. It does not quote the line, which may hold a password.
fn error_in_file(place: &str, text: &str, mut cause: toml::de::Error) -> SettingsError {
    let before = cause.span().and_then(|span| text.as_bytes().get(..span.start)).unwrap_or_default();
    let line = 1 + before.iter().filter(|byte| **byte == b'\n').count();
    cause.set_input(None);
    SettingsError::Parse { place: format!("{place}, line {line}"), cause: Box::new(cause) }
}

fn insert(table: &mut Table, path: &[String], value: Value) -> Option<()> {
    let (key, sections) = path.split_last()?;
    if path.iter().any(String::is_empty) {
        return None;
    }
    let mut parent = table;
    for section in sections {
        parent = parent.entry(section).or_insert_with(|| Value::Table(Table::new())).as_table_mut()?;
    }
    parent.insert(key.clone(), value);
    Some(())
}

/// Parses a number, boolean or list; everything else is text, so that no quotes are needed in a shell.
fn parse_value(value: &str) -> Value {
    let parsed = toml::from_str::<Table>(&format!("value = {value}"));
    parsed.ok().and_then(|mut table| table.remove("value")).unwrap_or_else(|| Value::String(value.to_owned()))
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use serde::Deserialize;

    use super::*;

    #[derive(Debug, Deserialize, PartialEq)]
    #[serde(deny_unknown_fields)]
    struct Settings {
        folder: String,
        #[serde(default)]
        chain: Chain,
    }

    #[derive(Debug, Default, Deserialize, PartialEq)]
    #[serde(deny_unknown_fields, default)]
    struct Chain {
        rpc: Vec<String>,
        poll: u32,
    }

    fn load(text: &str, variables: &[(&str, &str)], assignments: &[&str]) -> Result<Settings, String> {
        let variables = variables.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
        let assignments: Vec<String> = assignments.iter().map(ToString::to_string).collect();
        parse("d.toml", text, "IONO_D__", variables, &assignments).map_err(|error| error.to_string())
    }

    #[test]
    fn the_command_line_wins_over_variables_and_those_over_the_file() {
        let variables =
            [("IONO_D__FOLDER", "/d"), ("IONO_D__CHAIN__POLL", "2"), ("IONO_D__CHAIN__RPC", "[\"a\"]")];
        let chain = Chain { rpc: vec!["a".to_owned()], poll: 3 };
        let expected = Settings { folder: "/d".to_owned(), chain };
        assert_eq!(load("[chain]\npoll = 1\n", &variables, &["chain.poll=3"]), Ok(expected));
    }

    #[test]
    fn errors_name_the_line_or_the_override_and_show_no_value() {
        for (text, assignments, expected) in [
            ("folder = '/d'\n[chain]\nrcp = 1\n", vec![], ["d.toml, line 3", "rcp"]),
            ("folder = '/d'\n[chain]\nrpc = [\"secret\n", vec![], ["d.toml, line 3", ""]),
            ("folder = '/d'\n", vec!["chain.rcp=secret"], ["--set", "rcp"]),
            ("folder = '/d'\n", vec!["folder.x=secret"], ["folder.x", "section.key"]),
            ("folder = '/d'\n", vec!["chain..poll=secret"], ["chain..poll", "section.key"]),
            ("folder = '/d'\n", vec!["nonsense"], ["nonsense", "section.key"]),
            ("", vec![], ["d.toml", "folder"]),
        ] {
            let error = load(text, &[], &assignments).unwrap_err();
            assert!(expected.iter().all(|part| error.contains(part)), "{error}");
            assert!(!error.contains("secret"), "{error}");
        }
    }
}
