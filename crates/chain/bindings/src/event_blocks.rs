//! Reads the blocks that a contract lists for its rare events (`IEventBlocks`).
//!
//! With such a list, a client requests the logs of a few blocks instead of searching the whole chain. A contract keeps
//! one list for each subject, a number whose meaning depends on the contract: an era for `EraManager`, and always 0 for
//! `PaymentTokens`.

use alloy::eips::BlockId;
use alloy::primitives::{Address, U256};
use alloy::providers::Provider;
use alloy::transports::{TransportError, TransportErrorKind};

use crate::IEventBlocks::eventBlocksCall;
use crate::view_many;

/// Entries in a full page of a contract's list.
pub const LIST_PAGE: usize = 512;
/// Largest number of blocks of one subject, since the RPC is not trusted.
const MAX_BLOCKS: usize = 10_000_000;

/// Returns a list of ascending block numbers for each of `subjects`, in their order. `None` if the contract is of a
/// release without such lists.
///
/// # Errors
/// When the RPC fails.
pub async fn event_blocks(
    provider: &impl Provider,
    contract: Address,
    subjects: Vec<u64>,
) -> Result<Option<Vec<Vec<u64>>>, TransportError> {
    let mut lists = vec![Vec::new(); subjects.len()];
    for from in (0..MAX_BLOCKS).step_by(LIST_PAGE) {
        // A list may have more blocks only if all its pages so far were full.
        let unfinished: Vec<usize> = (0..lists.len()).filter(|index| lists[*index].len() == from).collect();
        if unfinished.is_empty() {
            return Ok(Some(lists));
        }
        let call =
            |index: &usize| eventBlocksCall { subject: U256::from(subjects[*index]), from: U256::from(from) };
        let calls: Vec<_> = unfinished.iter().map(call).collect();
        for (index, page) in
            unfinished.into_iter().zip(view_many(provider, contract, &calls, BlockId::latest()).await?)
        {
            let Some(page) = page else { return Ok(None) };
            lists[index].extend(page.iter().map(U256::saturating_to::<u64>));
        }
    }
    Err(TransportErrorKind::custom_str("the RPC gives a list of blocks without an end"))
}
