//! Tests that every `iono …` in help texts, hints and docs is valid: the command exists, and its arguments are
//! complete if any are shown.

use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use clap::{CommandFactory, Parser};
use iono_lease_api::MoneyWarning;
use iono_primitives::LeaseId;

use super::Cli;

/// Folders and files with texts for people, from the repository's root.
const TEXT_PATHS: &[&str] = &[
    "cli/src",
    "crates",
    "provider/host/src",
    "provider/node/src",
    "provider/fizz/src",
    "operator",
    "docs",
    "examples",
    "README.md",
    "deploy",
];
/// Tokens that end a command in a shell.
const SHELL_OPERATORS: &[&str] = &["|", "||", "&&", ">", ">>", "#", ";"];

static COMMAND: LazyLock<clap::Command> = LazyLock::new(|| {
    let mut command = Cli::command();
    command.build();
    command
});

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

fn texts(path: &Path, found: &mut Vec<(PathBuf, String)>) {
    if path.is_dir() {
        for entry in std::fs::read_dir(path).unwrap() {
            texts(&entry.unwrap().path(), found);
        }
    } else if path
        .extension()
        .is_some_and(|kind| ["rs", "md", "toml", "yaml", "service"].iter().any(|k| kind == *k))
    {
        found.push((path.to_owned(), std::fs::read_to_string(path).unwrap()));
    }
}

/// All `iono …` in backticks.
fn quoted_commands(text: &str) -> impl Iterator<Item = &str> {
    text.split('`').skip(1).step_by(2).filter(|part| part.starts_with("iono ") && !part.contains('\n'))
}

/// Lines of a text that are a command.
fn command_lines(text: &str) -> impl Iterator<Item = &str> {
    text.lines().map(str::trim).filter(|line| {
        let Some(rest) = line.strip_prefix("iono ") else { return false };
        // The output of `--version` begins with the program's name too.
        let is_version = rest.starts_with(|first: char| first.is_ascii_digit());
        !is_version && !line.contains('`')
    })
}

/// Replaces placeholders such as `ADDRESS` with a valid value.
fn sample_value(word: &str) -> String {
    match word {
        "ADDRESS" | "YOUR_SAFE" => format!("{:#x}", alloy::primitives::Address::ZERO),
        "\"$id\"" => "0".repeat(24),
        "SNAPSHOT" => "notes/1".to_owned(),
        "TIME" => "1h".to_owned(),
        "{stage}" => "slark".to_owned(),
        "LANGUAGE" => "js".to_owned(),
        "YOUR_PIN" => "sha256//OS22D2qmIsWPV20w+R2dxauA8Ez77586kniuqu0ayw0=".to_owned(),
        "TIP" => alloy::primitives::B256::ZERO.to_string(),
        _ if word.starts_with('{') || word.bytes().all(|b| b.is_ascii_uppercase()) => "1".to_owned(),
        _ => word.trim_matches('\'').to_owned(),
    }
}

/// Why a mentioned command is invalid; `None` if it is valid.
fn parse_problem(mention: &str) -> Option<String> {
    // Split the mention into words as a shell would, up to the end of its first command.
    let mut is_quoted = false;
    let words = mention.split(|c: char| {
        is_quoted ^= c == '\'';
        c.is_whitespace() && !is_quoted
    });
    let words: Vec<&str> =
        words.filter(|word| !word.is_empty()).take_while(|word| !SHELL_OPERATORS.contains(word)).collect();

    // Follow the subcommands that it names. `rest` keeps the words after them.
    let mut command = &*COMMAND;
    let mut rest = &words[1..];
    while let Some(inner) = rest.first().and_then(|word| command.find_subcommand(word)) {
        command = inner;
        rest = &rest[1..];
    }

    let parsed = || {
        let parsed = Cli::try_parse_from(words.iter().map(|word| sample_value(word)));
        parsed.err().filter(clap::Error::use_stderr).map(|error| error.to_string())
    };
    match rest.first() {
        None => None,
        // A command that is only named may have some of its options; with options before the command, the whole
        // line is parsed.
        Some(flag) if flag.starts_with('-') && rest.len() + 1 < words.len() => {
            let known = |flag: &str| {
                flag == "--help"
                    || command
                        .get_arguments()
                        .any(|argument| argument.get_long().is_some_and(|long| flag == format!("--{long}")))
            };
            rest.iter()
                .filter(|word| word.starts_with("--") && **word != "--")
                .find(|flag| !known(flag))
                .map(|flag| format!("`{}` has no {flag}", command.get_name()))
        }
        Some(_) => parsed(),
    }
}

#[test]
fn every_mentioned_command_is_valid() {
    let mut found = Vec::new();
    for place in TEXT_PATHS {
        texts(&root().join(place), &mut found);
    }
    let mut checked = 0;
    let mut problems = Vec::new();
    for (path, text) in found.iter().filter(|(path, _)| !path.ends_with("mentions.rs")) {
        let pages = path.extension().is_some_and(|kind| kind != "rs");
        let found = quoted_commands(text).chain(command_lines(text).filter(|_| pages));
        for mention in found.filter(|mention| !mention.contains("COMMAND")) {
            checked += 1;
            problems
                .extend(parse_problem(mention).map(|why| format!("{}: `{mention}`: {why}", path.display())));
        }
    }
    assert!(problems.is_empty(), "{}", problems.join("\n"));
    assert!(checked > 100, "only {checked} mentions were found");
}

/// The example lines in the help of all commands.
fn examples(command: &clap::Command, found: &mut Vec<String>) {
    let help = command.get_after_help().map(ToString::to_string).unwrap_or_default();
    found.extend(command_lines(&help).map(str::to_owned));
    for inner in command.get_subcommands() {
        examples(inner, found);
    }
}

#[test]
fn every_example_is_valid() {
    let mut found = Vec::new();
    examples(&Cli::command(), &mut found);
    assert!(found.len() > 80, "only {} examples", found.len());
    let problems: Vec<String> =
        found.iter().filter_map(|line| Some(format!("`{line}`: {}", parse_problem(line)?))).collect();
    assert!(problems.is_empty(), "{}", problems.join("\n"));
}

#[test]
fn the_money_warning_names_a_command_that_works() {
    let warning = MoneyWarning::for_lease(LeaseId(7), 60).unwrap();
    let named: Vec<&str> = quoted_commands(&warning.message).collect();
    assert_eq!(named.len(), 1, "{}", warning.message);
    assert_eq!(parse_problem(named[0]), None);
    assert!(Cli::try_parse_from(named[0].split_whitespace()).is_ok());
}

#[test]
fn invalid_commands_are_found() {
    assert_eq!(parse_problem("iono ps"), None);
    assert_eq!(parse_problem("iono bids {order}"), None);
    assert_eq!(parse_problem("iono --home owner provider list"), None);
    assert!(parse_problem("iono --hone owner provider list").is_some());
    assert!(parse_problem("iono extend 7").unwrap().contains("DURATION"));
    assert!(parse_problem("iono frobnicate").is_some());
    assert!(parse_problem("iono ps --al").unwrap().contains("--al"));
}
