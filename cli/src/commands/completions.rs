//! `iono completions`: a completion script for a shell.

use clap::CommandFactory;
use serde::Serialize;

use crate::args::Cli;
use crate::args::setup::Completions;
use crate::output::Report;

#[derive(Serialize)]
struct Script<'a> {
    shell: String,
    script: &'a str,
}

pub(crate) fn run(args: &Completions) -> Report {
    let mut script = Vec::new();
    clap_complete::generate(args.shell, &mut Cli::command(), "iono", &mut script);
    let script = String::from_utf8_lossy(&script).into_owned();
    Report::new(&Script { shell: args.shell.to_string(), script: &script }, &script)
}
