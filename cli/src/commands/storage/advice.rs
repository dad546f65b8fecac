//! Names the chosen vault in the commands that a message suggests. Without that they would act on the default vault.

use iono_client::Error;

pub(super) const DEFAULT_VAULT: &str = "default";
const COMMAND: &str = "iono storage ";
/// Messages put a command between two of these.
const QUOTE: &str = "`";

pub(super) fn name_vault_in_failure(mut failure: Error, vault_name: &str) -> Error {
    failure.message = name_vault(&failure.message, vault_name);
    failure.hint = failure.hint.map(|hint| name_vault(&hint, vault_name));
    failure
}

pub(crate) fn name_vault(message: &str, vault_name: &str) -> String {
    if vault_name == DEFAULT_VAULT {
        return message.to_owned();
    }
    let Ok(shell_word) = shlex::try_quote(vault_name) else { return message.to_owned() };
    let parts = message.split(QUOTE).map(|part| match part.strip_prefix(COMMAND) {
        Some(rest) if lacks_vault(rest) => format!("{COMMAND}--vault {shell_word} {rest}"),
        _ => part.to_owned(),
    });
    parts.collect::<Vec<_>>().join(QUOTE)
}

fn lacks_vault(arguments: &str) -> bool {
    arguments != "vaults" && !arguments.starts_with("--vault")
}

#[cfg(test)]
mod tests;
