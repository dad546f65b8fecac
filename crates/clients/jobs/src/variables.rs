//! The tenant's variables: from an env file, and past the shells that start a job's command.
//!
//! Debian's `sh` drops variables with names such as `a.b`. Each of them therefore also travels as the value of a
//! carrier with a plain name, and `env` sets it after the last shell.

use std::collections::BTreeMap;
use std::path::Path;

use iono_client::manifest::{Diagnostic, EnvFile, format_findings};
use iono_client::{Error, ErrorKind, Result};

use crate::scripts::{SCRIPT_NAME, shell_command};

type Variables = BTreeMap<String, String>;

/// Reads a file of `NAME=VALUE` in the format of Compose. A value that uses an unset variable is refused, since it
/// is more likely a password with a `$`.
pub fn read_env_file(path: &Path) -> Result<BTreeMap<String, String>> {
    let refusal = |found: &[Diagnostic]| Error::new(ErrorKind::Usage, format_findings(path, found));
    let bytes = iono_private_files::read_bytes(path, ErrorKind::Usage)?;
    let file = EnvFile::parse(&bytes, &|name| std::env::var(name).ok().filter(|_| may_be_read(name)))
        .map_err(|found| refusal(&[found]))?;
    if !file.warnings.is_empty() {
        return Err(refusal(&file.warnings));
    }
    Ok(file.variables.into_iter().map(|(name, value)| (name, value.expose().to_owned())).collect())
}

/// The variables of `iono` hold the key and its passphrase, which a downloaded file must not send to a provider.
fn may_be_read(name: &str) -> bool {
    !name.starts_with("IONO_")
}

/// The carriers that these variables need. Each has `NAME=VALUE` as its value.
pub(crate) fn carriers(variables: &Variables) -> Variables {
    let at_risk = variables.iter().filter(|(name, _)| name.contains(['.', '-']));
    at_risk
        .enumerate()
        .map(|(index, (name, value))| (format!("IONO_ENV_{index}"), format!("{name}={value}")))
        .collect()
}

/// The command, after what sets the variables of the carriers.
pub(crate) fn restoring(variables: &Variables, command: &[String]) -> Vec<String> {
    // A job that an earlier release has started has no carriers.
    let assignments: Vec<String> =
        carriers(variables).keys().map(|name| format!("${{{name}:+\"${name}\"}}")).collect();
    if assignments.is_empty() {
        return command.to_vec();
    }
    let mut words = shell_command(&format!("exec env -- {} \"$@\"", assignments.join(" ")));
    words.push(SCRIPT_NAME.to_owned());
    words.extend_from_slice(command);
    words
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_with_a_dot_passes_the_shell() {
        let variables = Variables::from([("a.b".into(), "1 \"$x\" *".into()), ("c-d".into(), String::new())]);
        let command = ["printenv", "a.b", "c-d"].map(String::from);
        let words = restoring(&variables, &command);
        let output =
            std::process::Command::new(&words[0]).args(&words[1..]).envs(carriers(&variables)).output();
        assert_eq!(String::from_utf8(output.unwrap().stdout).unwrap(), "1 \"$x\" *\n\n");
        assert_eq!(restoring(&[("PLAIN".into(), "1".into())].into(), &command), command);
    }

    #[test]
    fn a_file_cannot_read_the_key() {
        assert_eq!(["IONO_PASSPHRASE", "HOME"].map(may_be_read), [false, true]);
    }

    #[test]
    fn a_password_is_neither_cut_at_its_dollar_sign_nor_shown() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, "A=1\nB=open$sesame\n").unwrap();
        let refusal = read_env_file(file.path()).unwrap_err().message;
        assert!(refusal.contains(":2:1: ") && !refusal.contains("sesame"), "{refusal}");
        std::fs::write(&file, "B='open$sesame'\n").unwrap();
        assert_eq!(read_env_file(file.path()).unwrap()["B"], "open$sesame");
    }
}
