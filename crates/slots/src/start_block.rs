//! Finds the first block of a market. An address book without it has 0, which makes every program read the whole chain.

use alloy::primitives::B256;
use alloy::providers::{DynProvider, Provider as _};
use alloy::rpc::types::Filter;
use alloy::sol_types::SolEvent as _;
use anyhow::Result;
use iono_bindings::{AddressBook, IAccessManager, IEraClock};
use iono_chain::LogReader;

use crate::first_block_since;

/// Blocks that are searched in each direction: at first, and at most.
const DISTANCE: (u64, u64) = (64, 1 << 16);

/// The block in which the market's first contract made the deployer its administrator. It is near the start of the first
/// era, and headers and logs are enough to find it. `None` if the book names no deployer, or the RPC has no such log.
///
/// # Errors
/// When the chain cannot be read.
pub async fn find_start_block(
    provider: &DynProvider,
    logs: &LogReader,
    book: &AddressBook,
) -> Result<Option<u64>> {
    let Some(deployer) = book.deployer else { return Ok(None) };
    let genesis = IEraClock::new(book.era_clock, provider).GENESIS().call().await?.saturating_to();
    let head = provider.get_block_number().await?;
    let near = first_block_since(provider, genesis, 0, head).await?.unwrap_or(head);
    let filter = Filter::new()
        .address(book.access_manager)
        .event_signature(IAccessManager::RoleGranted::SIGNATURE_HASH);
    let filter = filter.topic1(B256::ZERO).topic2(deployer.into_word());
    // The blocks from `low` to before `high` are searched.
    let (mut low, mut high, mut distance) = (near, near, DISTANCE.0);
    while distance <= DISTANCE.1 {
        let (lower, higher) = (near.saturating_sub(distance), (near + distance).min(head + 1));
        for (from, to) in [(lower, low), (high, higher)].into_iter().filter(|(from, to)| from < to) {
            if let Some(log) = logs.read(&filter, from, to - 1).await?.first() {
                return Ok(log.block_number);
            }
        }
        (low, high, distance) = (lower, higher, distance * 2);
    }
    Ok(None)
}

/// Replaces a start block of 0 by the true one, if that can be found now. Returns whether it did.
pub async fn correct_start_block(provider: &DynProvider, logs: &LogReader, book: &mut AddressBook) -> bool {
    if book.start_block != 0 {
        return false;
    }
    match find_start_block(provider, logs, book).await {
        Ok(found) => book.start_block = found.unwrap_or(0),
        Err(error) => {
            tracing::warn!(error = format!("{error:#}"), "the address book's start block 0 is not corrected")
        }
    }
    book.start_block != 0
}
