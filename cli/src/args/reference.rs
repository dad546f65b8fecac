//! Tests that every command is in the reference, and has an example in its help.

use clap::{Command, CommandFactory as _};

use super::Cli;

/// The commands without subcommands, each with its words, such as `stake add`.
fn leaves(parent: &Command) -> Vec<(String, Command)> {
    let mut found = Vec::new();
    for command in parent.get_subcommands().filter(|command| !command.is_hide_set()) {
        let name = command.get_name();
        let inner = leaves(command);
        if inner.is_empty() {
            found.push((name.to_owned(), command.clone()));
        }
        found.extend(inner.into_iter().map(|(words, leaf)| (format!("{name} {words}"), leaf)));
    }
    found
}

/// The commands of the table in `docs/reference/cli.md`: `` `stake add/show`, `ps` `` are three.
fn documented_commands(page: &str) -> Vec<String> {
    let table = page.lines().skip_while(|line| !line.starts_with("| family |")).skip(2);
    let cells = table.take_while(|line| line.starts_with('|')).filter_map(|line| line.split('|').nth(2));
    let mut found = Vec::new();
    for mention in cells.flat_map(|cell| cell.split('`').skip(1).step_by(2)) {
        let (group, last) = mention.rsplit_once(' ').unwrap_or(("", mention));
        found.extend(last.split('/').map(|name| format!("{group} {name}").trim().to_owned()));
    }
    found
}

#[test]
fn the_reference_lists_every_command() {
    let mut commands: Vec<String> = leaves(&Cli::command()).into_iter().map(|(words, _)| words).collect();
    let mut listed = documented_commands(include_str!("../../../docs/reference/cli.md"));
    commands.sort();
    listed.sort();
    assert_eq!(listed, commands);
}

#[test]
fn every_command_has_help_with_an_example() {
    let mut root = Cli::command();
    root.build();
    for (words, mut command) in leaves(&root) {
        let help = command.render_long_help().to_string();
        assert!(help.contains(&format!("  iono {words}")), "`iono {words} --help` has no example");
    }
}
