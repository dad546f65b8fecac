//! The commands of `fizz`. Each takes the settings, does its work and prints one result.

mod check;
mod folders;
mod init;

use anyhow::Result;
use clap::CommandFactory as _;
use iono_host::config::{Config, Role};
use iono_host::engine::docker_for_inspection;
use iono_host::program::{self, output, who};
use iono_host::reload::ConfigSource;
use iono_identity::ServerIdentity;
use serde_json::json;

use crate::cli::{Cli, Command, Common};
use crate::{daemon, keys};

/// Runs the command of the command line.
///
/// # Errors
/// What failed, as a message for people; [`iono_host::program::checks::ChecksFailed`] when `fizz check` found something missing.
pub async fn run(cli: Cli) -> Result<()> {
    let Cli { common, command } = cli;
    match command {
        Command::Init { force } => init::run(&common, force),
        Command::Completions { shell } => {
            let mut text = Vec::new();
            clap_complete::generate(shell, &mut Cli::command(), "fizz", &mut text);
            output::text(&String::from_utf8_lossy(&text));
            Ok(())
        }
        Command::Pin => pin(&common, &load(&common)?),
        Command::Check => check::run(&common, &load(&common)?).await,
        Command::Who(args) => {
            let config = load(&common)?;
            who::run(&config, &docker_for_inspection(&config)?, &args.query(), common.json).await
        }
        Command::Detach => folders::detach(&common, &load(&common)?).await,
        Command::AcceptLoss => folders::accept_loss(&common, &load(&common)?).await,
        Command::Run => {
            let config = Config::load(Role::LightNode, &common.config, &common.set)?;
            let path = common.config.clone();
            let overrides = common.set.clone();
            Box::pin(daemon::run(config, ConfigSource { role: Role::LightNode, path, overrides })).await
        }
    }
}

fn load(common: &Common) -> Result<Config> {
    Ok(program::load_settings(Role::LightNode, &common.config, &common.set)?)
}

fn pin(common: &Common, config: &Config) -> Result<()> {
    iono_host::startup::create_private_dir(&config.data_dir)?;
    let pin = ServerIdentity::load_or_create(&keys::tls_path(&config.data_dir))?.pin();
    let shown = json!({ "pin": pin.to_string(), "hex": pin.0 });
    output::result(common.json, &shown, |_| pin.to_string())?;
    Ok(())
}
