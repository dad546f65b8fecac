//! The commands of `provider`. Each takes the settings, does its work and prints one result.

pub mod abuse;
mod as_text;
pub mod bids_and_leases;
pub mod check;
pub mod daemon;
mod earnings;
mod folders;
pub mod gateway;
mod gpu_trial;
pub mod init;
pub mod money;
mod next_market;
pub mod owner;
mod pledge;
pub mod price;
pub mod remove_ended;
mod replace_hot_key;
mod setup;
pub mod trial;
pub mod uninstall;
mod who;

use anyhow::Result;
use clap::CommandFactory as _;

use crate::cli::{Cli, Command, Common, OnOff};
use crate::requests::Request;
use iono_host::config::{Config, Role};
use iono_host::program::{self, output};
use iono_host::reload::ConfigSource;

/// Runs the command of the command line.
///
/// # Errors
/// What failed, as a message for people; [`iono_host::program::checks::ChecksFailed`] when `provider check` found something missing.
pub async fn run(cli: Cli) -> Result<()> {
    let Cli { common, command } = cli;
    match command {
        Command::Setup(args) => Box::pin(setup::run(&common, &args)).await.map_err(iono_setup::with_hint),
        Command::Init { force } => init::run(&common, force),
        Command::Completions { shell } => {
            let mut text = Vec::new();
            clap_complete::generate(shell, &mut Cli::command(), "provider", &mut text);
            output::text(&String::from_utf8_lossy(&text));
            Ok(())
        }
        Command::Run { list_failpoints: true } => {
            output::text(&format!("{}\n", crate::backend::all_fail_points().concat().join("\n")));
            Ok(())
        }
        Command::Run { .. } => {
            let config = Config::load(Role::Provider, &common.config, &common.set)?;
            let source = ConfigSource {
                role: Role::Provider,
                path: common.config.clone(),
                overrides: common.set.clone(),
            };
            Box::pin(crate::daemon::run(config, source)).await
        }
        command => with_config(&common, &load(&common)?, command).await.map_err(iono_setup::with_hint),
    }
}

async fn with_config(common: &Common, config: &Config, command: Command) -> Result<()> {
    match command {
        Command::Check { challenge: Some(percent) } => trial::run(common, config, percent).await,
        Command::Check { challenge: None } => check::run(common, config).await,
        Command::Hardware => init::hardware(common, config).await,
        Command::Register(owner) => owner::register(common, config, &owner).await,
        Command::SetRecord(owner) => owner::set_record(common, config, &owner).await,
        Command::ReplaceHotKey(args) => replace_hot_key::run(common, config, &args).await,
        Command::Stake { amount, owner } => owner::stake(common, config, amount, &owner).await,
        Command::Pledge { state, owner } => pledge::run(common, config, state == OnOff::On, &owner).await,
        Command::Drain { state, at, duration } => {
            daemon::drain(common, config, state == OnOff::On, at.as_deref(), duration).await
        }
        Command::CashOut { token } => money::cash_out(common, config, token.as_deref()).await,
        Command::Who(args) => who::run(common, config, &args).await,
        Command::Cut(args) => abuse::cut(common, config, args).await,
        Command::Deny(args) => abuse::deny(common, config, args).await,
        Command::Close(args) => abuse::close(common, config, args).await,
        Command::RotatePin => daemon::run_request(common, config, &Request::RotatePin).await,
        Command::Admit { owner } => daemon::run_request(common, config, &Request::Admit(owner)).await,
        Command::Status => daemon::status(common, config).await,
        Command::Gateway => gateway::run(common, config).await,
        Command::Earnings(args) => earnings::run(common, config, &args).await,
        Command::Bids { order, limit } => bids_and_leases::bids(common, config, order, limit).await,
        Command::Price(order) => price::run(common, config, &order).await,
        Command::RemoveEnded => remove_ended::run(common, config).await,
        Command::Detach => folders::detach(common, config).await,
        Command::AcceptLoss => folders::accept_loss(common, config).await,
        Command::Move(args) => next_market::run(common, config, &args).await,
        Command::Uninstall(options) => uninstall::run(common, config, &options).await,
        Command::Leases { all } => bids_and_leases::leases(common, config, all).await,
        Command::Setup(_) | Command::Init { .. } | Command::Run { .. } | Command::Completions { .. } => {
            Ok(())
        }
    }
}

fn load(common: &Common) -> Result<Config> {
    Ok(program::load_settings(Role::Provider, &common.config, &common.set)?)
}
