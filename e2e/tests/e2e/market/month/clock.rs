//! Moves the chain's time and the clocks of all programs together, as `iono devnet advance` does.
//!
//! Each program adds the offset in a file to the machine's time. It inherits the file's name from this test's environment.

use alloy::providers::ext::AnvilApi as _;
use anyhow::{Context as _, Result};
use iono_bindings::IOrderBook;
use iono_e2e::Network;
use iono_primitives::{LeaseId, LeaseState, OrderId, OrderState};
use iono_testkit::{Anvil, TEST_TIMEOUT, eventually};
use iono_time::{CLOCK_OFFSET_VARIABLE, DEVNET_CHAIN_IDS, machine_unix_now, unix_now};

/// A shorter jump is left out, since the chain may pass its target meanwhile.
const MIN_JUMP_SECONDS: u64 = 10;

/// Starts a chain with the id of a devnet. Programs whose clocks can be moved refuse any other.
pub(super) async fn start_chain() -> Result<Anvil> {
    let anvil = Anvil::without_archive().await?;
    anvil.provider().anvil_set_chain_id(rand::random_range(DEVNET_CHAIN_IDS)).await?;
    // Anvil would sign the transactions of the deployment with its first id.
    anvil.provider().anvil_impersonate_account(anvil.key(0).address()).await?;
    Ok(anvil)
}

/// Sets the programs' clocks to the time of the newest block.
pub(super) async fn follow_chain(anvil: &Anvil) -> Result<()> {
    let offset_seconds = anvil.now().await?.saturating_sub(machine_unix_now());
    let file =
        iono_time::clock_offset_file().with_context(|| format!("{CLOCK_OFFSET_VARIABLE} is not set"))?;
    Ok(iono_files::replace(file, iono_files::OWNER_ONLY, offset_seconds.to_string().as_bytes())?)
}

/// Jumps to a unix time, unless that has passed.
pub(super) async fn jump_to(network: &Network, time: u64) -> Result<()> {
    until_no_order_is_pending(network).await?;
    if time < unix_now() + MIN_JUMP_SECONDS {
        return Ok(());
    }
    network.anvil.set_time(time).await?;
    follow_chain(&network.anvil).await
}

pub(super) async fn jump_by(network: &Network, seconds: u64) -> Result<()> {
    jump_to(network, unix_now() + seconds).await
}

/// A provider has a minute to confirm a lease that it has won. Neither a jump nor a fault may take that from it.
pub(super) async fn until_no_order_is_pending(network: &Network) -> Result<()> {
    let is_quiet = || async { (!has_pending_order(network).await.ok()?).then_some(()) };
    eventually("a moment without a pending order", TEST_TIMEOUT, is_quiet).await
}

async fn has_pending_order(network: &Network) -> Result<bool> {
    let orders = IOrderBook::new(network.book.order_book, network.anvil.provider());
    let count: u64 = orders.orderCount().call().await?.to();
    for id in 1..=count {
        let is_pending = match network.order_words(OrderId(id)).await?.order_state() {
            Some(OrderState::Open) => true,
            Some(OrderState::Matched) => {
                network.lease(LeaseId(id)).await?.lease_state() == Some(LeaseState::Pending)
            }
            _ => false,
        };
        if is_pending {
            return Ok(true);
        }
    }
    // An order can have come while the others were read.
    Ok(orders.orderCount().call().await? != count)
}
