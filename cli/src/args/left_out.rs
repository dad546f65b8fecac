//! Explains a command that this build of `iono` lacks. The demo and the devnet compile only what they use, and such a
//! command would otherwise look like a misspelling.

use clap::error::{ContextKind, ContextValue, ErrorKind};

/// Commands that a build has only with certain cargo features.
struct Optional {
    commands: &'static [&'static str],
    /// The `make` command that starts a devnet, and builds an `iono` with these commands for it.
    network: &'static str,
}

const OPTIONAL: [Optional; 5] = [
    Optional { commands: &["devnet"], network: "make devnet" },
    Optional {
        commands: &["run", "jobs", "template", "service", "portal", "serve", "mcp", "ssh"],
        network: "make devnet",
    },
    Optional { commands: &["storage", "snapshot", "watch"], network: "make devnet SERVICES=storage" },
    Optional { commands: &["fn", "db"], network: "make devnet SERVICES=functions" },
    Optional { commands: &["vpn"], network: "make devnet SERVICES=vpn" },
];

/// The error to show if `first_word`, the command as it was typed, is one that was left out.
pub(super) fn explain(error: &clap::Error, first_word: &str) -> Option<clap::Error> {
    let Some(ContextValue::String(unknown)) = error.get(ContextKind::InvalidSubcommand) else { return None };
    // The same word can also be unknown below another command, where it is a plain mistake.
    if error.kind() != ErrorKind::InvalidSubcommand || unknown != first_word {
        return None;
    }
    let optional = OPTIONAL.iter().find(|optional| optional.commands.contains(&first_word))?;
    let message = format!(
        "this build of iono leaves out `{first_word}`, to compile sooner\n\
         hint: `{}` builds an iono that has it; that of the packages has all commands\n",
        optional.network
    );
    Some(clap::Error::raw(ErrorKind::InvalidSubcommand, message))
}

#[cfg(test)]
mod tests {
    use clap::Command;

    use super::*;

    fn explanation(words: &[&str]) -> Option<String> {
        let wallet = Command::new("wallet").subcommand(Command::new("new"));
        let small_build = Command::new("iono").no_binary_name(true).subcommand(wallet);
        let error = small_build.try_get_matches_from(words).unwrap_err();
        explain(&error, words[0]).map(|error| error.to_string())
    }

    #[test]
    fn only_a_command_that_was_left_out_is_explained() {
        assert!(explanation(&["storage", "ls"]).unwrap().contains("`make devnet SERVICES=storage`"));
        assert_eq!(explanation(&["storge"]), None);
        assert_eq!(explanation(&["wallet", "run"]), None);
    }
}
