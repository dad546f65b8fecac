//! `provider`: parses the command line and hands over to the library.

use std::process::ExitCode;

use clap::Parser as _;
use iono_host::program;
use iono_provider::cli::Cli;
use iono_provider::commands;

#[tokio::main]
async fn main() -> ExitCode {
    let cli = Cli::parse();
    iono_daemon::program::run(async { program::exit_code(commands::run(cli).await) }).await
}
