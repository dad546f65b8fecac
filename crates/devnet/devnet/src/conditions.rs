//! What a user can change on an existing devnet: the time, and the price of gas.

use std::time::{Duration, Instant};

use alloy::rpc::types::Header;
use iono_error::{Error, ErrorKind, Result};
use iono_tasks::Periodic;
use serde::Serialize;

use crate::base_fee::BaseFee;
use crate::chain::Rpc;
use crate::clock;
use crate::folder::Folder;
use crate::state::State;

const POLL_PAUSE: Duration = Duration::from_millis(100);
/// Timeout for a block that shows a changed time or base fee. The miner takes up a change within a second, unless it is
/// saving a long chain.
const BLOCK_TIMEOUT: Duration = Duration::from_secs(120);

/// The time and the price of gas on a devnet.
#[derive(Debug, Serialize)]
pub struct Conditions {
    /// The Unix time on the devnet's clock.
    pub time: u64,
    /// How far the devnet's clock is ahead of the machine's, in seconds.
    pub clock_offset_seconds: u64,
    /// The base fee of the devnet's blocks.
    pub base_fee_gwei: BaseFee,
}

impl Conditions {
    pub(crate) fn of(folder: &Folder) -> Self {
        let offset = clock::offset(folder);
        Self {
            time: clock::unix_now(offset),
            clock_offset_seconds: offset.as_secs(),
            base_fee_gwei: BaseFee::read(folder),
        }
    }
}

/// Moves the clock, and waits for a block with the new time if the devnet runs.
pub(crate) async fn advance(folder: &Folder, step: Duration) -> Result<()> {
    let chain = running_chain(folder)?;
    let chain_time = match &chain {
        Some(chain) => chain.now().await?,
        None => 0,
    };
    let chain_lead = Duration::from_secs(chain_time.saturating_sub(iono_time::machine_unix_now()));
    let offset = clock::offset_after(step, clock::offset(folder), chain_lead)?;
    let new_time = clock::unix_now(offset);
    clock::write_offset(folder, offset)?;
    wait_for_block(chain, |header| header.timestamp >= new_time).await
}

/// Sets the base fee, and waits for a block that has it if the devnet runs.
pub(crate) async fn set_base_fee(folder: &Folder, fee: BaseFee) -> Result<()> {
    let chain = running_chain(folder)?;
    fee.write(folder)?;
    wait_for_block(chain, |header| header.base_fee_per_gas.map(u128::from) == Some(fee.wei())).await
}

/// A client of the devnet's chain. It is `None` for a stopped devnet, which takes up a change at its next start.
fn running_chain(folder: &Folder) -> Result<Option<Rpc>> {
    let Some(state) = State::read(folder)?.filter(|_| folder.saved_chain().exists()) else {
        return Err(
            Error::new(ErrorKind::NotFound, "there is no devnet yet").hint("`iono devnet` starts one")
        );
    };
    folder.is_locked().then(|| Rpc::new(state.chain_port)).transpose()
}

async fn wait_for_block(chain: Option<Rpc>, has_change: impl Fn(&Header) -> bool) -> Result<()> {
    let Some(chain) = chain else { return Ok(()) };
    let start = Instant::now();
    let mut polls = Periodic::starting_now(POLL_PAUSE);
    while polls.next().await && start.elapsed() < BLOCK_TIMEOUT {
        if chain.latest_header().await.is_ok_and(|header| has_change(&header)) {
            return Ok(());
        }
    }
    Err(Error::new(ErrorKind::Rpc, "the change is saved, but the devnet's chain has made no block with it")
        .hint("do not repeat the command: `iono devnet stop` and then `iono devnet` apply the change"))
}
