//! Hardhat's node in place of Anvil, for the long tests of `tools/soak`.

use std::time::Duration;

use alloy::primitives::{Address, address};
use alloy::providers::{DynProvider, Provider as _};
use alloy::signers::local::PrivateKeySigner;
use anyhow::{Context as _, Result};

use crate::{Daemon, free_port, repo_root};

const START_TIMEOUT: Duration = Duration::from_secs(120);
/// The usual CREATE2 factory and its code, which Anvil has from its start.
const FACTORY: (Address, &str) = (
    address!("0x4e59b44847b379578588920cA78FbF26c0B4956C"),
    "0x7fffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffe03601600081602082378035828234f58015156039578182fd5b8082525050506014600cf3",
);

/// The contract of EIP-2935, which has the hashes of older blocks.
const BLOCK_HISTORY: Address = address!("0x0000F90827F1C53a10cb7A02335B175320002935");

/// The fork that `IONO_TEST_HARDHAT` names, such as `osaka`.
pub(crate) fn chosen_fork() -> Option<String> {
    std::env::var("IONO_TEST_HARDHAT").ok()
}

pub(crate) fn is_amsterdam_chosen() -> bool {
    chosen_fork().is_some_and(|fork| fork == "amsterdam")
}

/// Starts the node; returns its process, port and funded keys.
pub(crate) async fn start(
    fork: &str,
    chain_id: u64,
    genesis: u64,
) -> Result<(Daemon, u16, Vec<PrivateKeySigner>)> {
    let port = free_port()?;
    let launch = Daemon::launch(repo_root()?.join("deploy/testbed/hardhat/run")).env("NO_COLOR", "1");
    let node = launch.args([fork, &port.to_string(), &chain_id.to_string(), &genesis.to_string()]).start()?;
    node.logged("Account #19", START_TIMEOUT).await?;
    let log = node.logs();
    let keys = log.lines().filter_map(|line| line.strip_prefix("Private Key:"));
    let keys = keys.map(|key| key.trim().parse().context("a malformed key in Hardhat's log"));
    Ok((node, port, keys.collect::<Result<_>>()?))
}

/// Makes the chain like a public one, and stops the log of each request.
pub(crate) async fn prepare(chain: &DynProvider) -> Result<()> {
    chain.raw_request::<_, bool>("hardhat_setLoggingEnabled".into(), [false]).await?;
    chain.raw_request::<_, bool>("hardhat_setCode".into(), FACTORY).await?;
    // Hardhat's stand-in for this contract reverts with a text, which callers would take for a block's hash.
    chain.raw_request::<_, bool>("hardhat_setCode".into(), (BLOCK_HISTORY, "0x")).await?;
    Ok(())
}
