//! `provider setup`: the hot key and a configuration for this machine, then the registration and the stake.

mod configuration;
mod registration;
mod stake;

use anyhow::Result;
use iono_daemon::keys::KeysConfig;
use iono_host::config::Role;
use iono_host::config::template::TEMPLATE;
use iono_host::program::{self, output};
use iono_host::startup;
use iono_setup::{Program, Setup};

pub(super) use self::registration::NEWCOMER_TIER;
use self::stake::StakeWish;
use crate::cli::{Common, ProviderSetupArgs};

/// Does the steps of the setup that are missing, and prints the result.
pub(super) async fn run(common: &Common, args: &ProviderSetupArgs) -> Result<()> {
    let role = Role::Provider;
    let program = Program { name: role.program(), template: TEMPLATE, variable_prefix: role.prefix() };
    let mut assignments = common.set.clone();
    assignments.extend(args.domain.iter().map(|domain| format!("public.domain={domain}")));

    let mut setup = Setup::begin(program, &common.config, &assignments, &args.common).await?;
    if let Some(mut draft) = setup.take_draft() {
        configuration::complete(&setup, &mut draft).await?;
        setup.write_configuration(&draft)?;
    }
    let config = program::load_settings(role, &common.config, &[])?;
    if setup.named_host().is_some_and(|host| !config.public.endpoint.starts_with(&format!("{host}:"))) {
        setup.warn_of_ignored("public.endpoint");
    }
    startup::create_private_dir(&config.data_dir)?;
    let keys = config.keys()?;
    let keys = KeysConfig { hot_key: keys.hot_key.clone(), passphrase_file: keys.passphrase_file.clone() };
    setup.hot_key(&keys).await?;
    let wish = match args.stake {
        Some(total) => StakeWish::Total(total.0),
        None if args.invited => StakeWish::Invited,
        None => StakeWish::Usual,
    };
    let outcome = registration::complete(&mut setup, &config, wish).await;

    let report = setup.finish(outcome)?;
    output::result(common.json, &report, ToString::to_string)?;
    report.outcome().map(drop)
}
