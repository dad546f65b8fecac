//! A chain with eras of 24 minutes. What operators commit to counts from the next era on, so the chain is set up in its
//! past, and its clock is set to the present shortly before an era begins.

use anyhow::{Result, ensure};
use iono_testkit::{Anvil, Devnet};
use iono_time::unix_now;

use crate::Network;

/// Length of a slot, in which providers are challenged.
pub const SLOT_SECONDS: u64 = 60;
/// Length of an era: 24 slots.
pub const ERA_SECONDS: u64 = 24 * SLOT_SECONDS;
/// Until then the operators have to be registered and their daemons started.
const SET_UP_SECONDS: u64 = 180;
/// Earnings of the last seconds that a provider does not get yet: a slot, its report, and some room.
const HOLDBACK_SECONDS: u64 = 150;

/// Deploys the contracts on a chain whose clock is two eras behind the next era's start.
pub(super) async fn network_with_short_eras() -> Result<Network> {
    let next_era = (unix_now() + SET_UP_SECONDS).next_multiple_of(SLOT_SECONDS);
    let anvil = Anvil::started_at(next_era - 2 * ERA_SECONDS).await?;
    let parameters = [
        ("ERA_LENGTH", ERA_SECONDS.to_string()),
        ("HOLDBACK", HOLDBACK_SECONDS.to_string()),
        // Each provider is challenged in each slot, not only once an era.
        ("REPEAT_BP", "10000".to_owned()),
    ];
    let devnet = Devnet::deployed_on(anvil, &parameters).await?;
    devnet.anvil.mine_every(1).await?;
    Network::from_devnet(devnet)
}

/// Sets the chain's clock to the present.
pub(super) async fn enter_present(network: &Network) -> Result<()> {
    let chain = network.anvil.now().await?;
    let present = unix_now();
    ensure!(chain < present, "the chain's clock is ahead");
    network.anvil.set_time(present).await
}
