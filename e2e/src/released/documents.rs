//! Collects the fields of `--json` documents, with their types, while a market is used.

use anyhow::Result;
use serde_json::Value;

use super::{Interface, SavedMarket};
use crate::Iono;

/// The fields that were observed so far.
#[derive(Debug, Default)]
pub struct Documents {
    /// A line for each field, such as `iono ps [].lease: number`.
    pub interface: Interface,
}

impl Documents {
    /// Runs a command of `iono` that must succeed, and records the fields of its result.
    ///
    /// # Errors
    /// With the command's output when it fails.
    pub async fn run(&mut self, iono: &Iono, args: &[&str]) -> Result<Value> {
        let document = iono.json(args).await?;
        self.add(&format!("iono {}", command_name(args)), "", &document);
        Ok(document)
    }

    /// As [`Documents::run`], for a command whose arguments could be taken for subcommands, such as names.
    ///
    /// # Errors
    /// With the command's output when it fails.
    pub async fn run_with(&mut self, iono: &Iono, command: &str, arguments: &[&str]) -> Result<Value> {
        let words: Vec<&str> = command.split(' ').chain(arguments.iter().copied()).collect();
        let document = iono.json(&words).await?;
        self.add(&format!("iono {command}"), "", &document);
        Ok(document)
    }

    /// The same for a command that must fail.
    ///
    /// # Errors
    /// When it writes no document.
    pub async fn run_failing(&mut self, iono: &Iono, args: &[&str]) -> Result<()> {
        let output = iono.output(&[args, &["--json"]].concat()).await?;
        self.add("iono, when it fails,", "", &serde_json::from_slice(&output.stdout)?);
        Ok(())
    }

    /// The same for a command of a daemon's binary.
    ///
    /// # Errors
    /// When it writes no document.
    pub async fn run_daemon_command(
        &mut self,
        market: &SavedMarket,
        daemon: &str,
        args: &[&str],
    ) -> Result<Value> {
        let document = market.daemon_json(daemon, args).await?;
        self.add(&format!("{} {}", SavedMarket::program(daemon)?, command_name(args)), "", &document);
        Ok(document)
    }

    /// Adds the fields of a document.
    pub fn add(&mut self, command: &str, path: &str, value: &Value) {
        let kind = match value {
            Value::Object(fields) => {
                for (name, inner) in fields {
                    let name = if is_field_name(name) { name } else { "*" };
                    self.add(command, &format!("{path}.{name}"), inner);
                }
                return;
            }
            Value::Array(items) => {
                items.iter().for_each(|item| self.add(command, &format!("{path}[]"), item));
                "list"
            }
            Value::Null => "null",
            Value::Bool(_) => "boolean",
            Value::Number(_) => "number",
            Value::String(_) => "text",
        };
        self.interface.add(format!("{command} {path}: {kind}"));
    }
}

/// The command without its arguments and options.
fn command_name(args: &[&str]) -> String {
    let is_subcommand = |arg: &&&str| arg.starts_with(char::is_alphabetic) && !arg.contains(['.', '/', ':']);
    args.iter().take_while(is_subcommand).copied().collect::<Vec<_>>().join(" ")
}

/// Field names are in snake case. Other keys are addresses, numbers or symbols.
fn is_field_name(name: &str) -> bool {
    name.starts_with(|c: char| c.is_ascii_lowercase())
        && name.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '_')
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_document_becomes_lines() {
        let mut documents = Documents::default();
        let document =
            json!([{ "lease": 1, "urls": ["http://a"], "rates": { "USD": "0.1" }, "ended": null }]);
        documents.add("iono ps", "", &document);
        for line in [
            "iono ps : list",
            "iono ps [].lease: number",
            "iono ps [].urls: list",
            "iono ps [].urls[]: text",
            "iono ps [].rates.*: text",
            "iono ps [].ended: null",
        ] {
            assert!(documents.interface.has(line), "{line}: {:?}", documents.interface);
        }
        assert_eq!(command_name(&["stake", "show", "1"]), "stake show");
        assert_eq!(command_name(&["quote", "examples/hello.yaml", "--duration", "12h"]), "quote");
    }
}
