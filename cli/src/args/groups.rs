//! The list of commands in `iono --help`, in the groups of the README.

use std::fmt::Write as _;

use clap::Command;

const GROUPS: [(&str, &str); 9] = [
    ("Set up", "devnet init wallet faucet account portal serve mcp completions explain"),
    (
        "Rent",
        "market quote manifest deploy ps status logs events stats accesses shell ssh port-forward network cp check \
         restart update extend close rate mark delegate revoke bids send-manifest resolve cancel",
    ),
    ("Run", "run jobs template service"),
    ("Store", "storage snapshot"),
    ("Call", "fn db"),
    ("Connect", "vpn"),
    ("Pay", "deposit withdraw wallets spending-key costs watch transfer move send usage swap cash-out"),
    ("Earn", "provider stake rewards tier fizz subnet operator slark"),
    ("Govern", "gov admin"),
];

/// Lists the commands in the help by groups. Clap has one list of commands, so each group is laid out as a command of
/// its own.
pub(super) fn with_groups(command: Command) -> Command {
    let mut lists = String::new();
    let header = super::STYLES.get_header().to_owned();
    for (title, names) in GROUPS {
        let members = names.split_whitespace().filter_map(|name| {
            Some(Command::new(name).about(command.find_subcommand(name)?.get_about()?.clone()))
        });
        let mut group =
            Command::new(title).styles(super::STYLES).max_term_width(100).disable_help_subcommand(true);
        group = group.help_template("{subcommands}").subcommands(members);
        if group.has_subcommands() {
            let _ = writeln!(lists, "{header}{title}:{header:#}\n{}", group.render_help().ansi());
        }
    }
    let options = format!("{header}Options:{header:#}\n{{options}}");
    command
        .help_template(format!("{{about}}\n\n{{usage-heading}} {{usage}}\n\n{lists}{options}{{after-help}}"))
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory as _;

    #[test]
    fn every_command_is_in_one_group() {
        let mut grouped: Vec<&str> =
            super::GROUPS.iter().flat_map(|(_, names)| names.split_whitespace()).collect();
        let command = crate::args::Cli::command();
        let mut all: Vec<&str> = command.get_subcommands().map(clap::Command::get_name).collect();
        grouped.sort_unstable();
        all.sort_unstable();
        assert_eq!(grouped, all);
    }
}
