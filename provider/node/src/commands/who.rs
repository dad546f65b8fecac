//! `provider who`: which lease made a connection.

use alloy::primitives::Address;
use anyhow::Result;
use iono_host::config::Config;
use iono_host::program::who;
use iono_host::program::who_args::WhoArgs;
use iono_primitives::ProviderId;
use iono_runtime::{Owner, Vault};

use crate::backend;
use crate::cli::Common;

/// Finds the lease that a connection belongs to. It needs neither the hot key nor the daemon.
pub(super) async fn run(common: &Common, config: &Config, args: &WhoArgs) -> Result<()> {
    let no_owner = Owner { chain_id: 0, registry: Address::ZERO, provider: ProviderId(0) };
    let runtime = backend::open(config, Vault::new(&[0; 32], no_owner)).await?;
    who::run(config, &*runtime, &args.query(), common.json).await
}
