//! Reads every configuration key of the daemons and of `iono` from the programs themselves: their error message
//! for an unknown key lists the known ones.

use std::path::Path;
use std::process::Command;

use anyhow::{Result, ensure};
use iono_testkit::binary;

use super::Interface;

/// A key that no program has.
const UNKNOWN_KEY: &str = "no_such_key";

/// A program with a configuration file, and a command that reads the file first.
struct Program {
    name: &'static str,
    command: &'static [&'static str],
}

const PROGRAMS: [Program; 8] = [
    Program { name: "iono", command: &["wallets"] },
    Program { name: "provider", command: &["leases"] },
    Program { name: "matchmaker", command: &["status"] },
    Program { name: "slark", command: &["status"] },
    Program { name: "fizz", command: &["pin"] },
    Program { name: "storage-node", command: &["status"] },
    Program { name: "indexer", command: &["status"] },
    Program { name: "vpn-node", command: &["status"] },
];

/// Reads the keys of all programs.
///
/// # Errors
/// When a program does not list its keys.
pub fn read() -> Result<Interface> {
    let mut interface = Interface::default();
    for program in PROGRAMS {
        let dir = tempfile::tempdir()?;
        let keys = program.keys_of(dir.path(), &[], "")?;
        ensure!(!keys.is_empty(), "{} names no key of its configuration", program.name);
        program.walk(dir.path(), &[], &keys, &mut interface)?;
    }
    Ok(interface)
}

impl Program {
    fn walk(&self, dir: &Path, section: &[&str], keys: &[String], interface: &mut Interface) -> Result<()> {
        for key in keys {
            let path = [section, &[key.as_str()]].concat();
            interface.add(format!("{} {}", self.name, path.join(".")));
            let mut inner = self.keys_of(dir, &path, "[]")?;
            if inner.is_empty() {
                // The section may be a list of tables, such as `[[certificate]]`.
                inner = self.keys_of(dir, &path, "[[]]")?;
            }
            self.walk(dir, &path, &inner, interface)?;
        }
        Ok(())
    }

    /// The known keys of a section; empty when the path is a value.
    fn keys_of(&self, dir: &Path, section: &[&str], brackets: &str) -> Result<Vec<String>> {
        let (open, close) = brackets.split_at(brackets.len() / 2);
        let head =
            if section.is_empty() { String::new() } else { format!("{open}{}{close}\n", section.join(".")) };
        let file = dir.join("config.toml");
        std::fs::write(&file, format!("{head}{UNKNOWN_KEY} = 1\n"))?;
        let mut command = Command::new(binary(self.name)?);
        if self.name == "iono" {
            command.env("IONO_HOME", dir);
        } else {
            command.arg("--config").arg(&file);
        }
        let output = command.args(self.command).output()?;
        ensure!(!output.status.success(), "{} takes a configuration with {UNKNOWN_KEY}", self.name);
        Ok(known_keys(&String::from_utf8_lossy(&output.stderr)))
    }
}

/// The names in a message such as "unknown field `x`, expected one of `a`, `b`".
fn known_keys(message: &str) -> Vec<String> {
    let error = format!("unknown field `{UNKNOWN_KEY}`, expected ");
    let Some((_, list)) = message.split_once(&error) else { return Vec::new() };
    let line = list.lines().next().unwrap_or_default();
    line.split('`').skip(1).step_by(2).map(str::to_owned).collect()
}

#[cfg(test)]
mod tests {
    use super::known_keys;

    #[test]
    fn known_keys_are_read_from_the_error() {
        assert_eq!(
            known_keys("unknown field `no_such_key`, expected one of `a`, `b_c`\nhelp: `d`"),
            ["a", "b_c"]
        );
        assert_eq!(known_keys("unknown field `no_such_key`, expected `a` or `b`"), ["a", "b"]);
        assert!(known_keys("invalid type: map, expected a string").is_empty());
    }
}
