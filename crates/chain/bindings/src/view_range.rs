//! Calls a view function for a range of ids, with [`crate::view_many`]'s requests of up to 1,500 calls.

use alloy::eips::BlockId;
use alloy::primitives::{Address, U256};
use alloy::providers::Provider;
use alloy::sol_types::SolCall;
use alloy::transports::TransportError;

use crate::view_many::call_each;

/// Ids whose arguments are in memory at once, since `last` may come from an RPC.
const IDS_AT_ONCE: u64 = 15_000;

/// Calls the view function `C` of `contract`, which takes one number, for the ids `first` to `last` at block `at`.
/// Returns the first `N` words of each result in order; they are zero where the function reverts.
///
/// # Errors
/// When the RPC fails.
pub async fn view_range<C: SolCall, const N: usize>(
    provider: &impl Provider,
    contract: Address,
    first: u64,
    last: u64,
    at: BlockId,
) -> Result<Vec<[U256; N]>, TransportError> {
    let mut answers = Vec::new();
    for start in (first..=last).step_by(IDS_AT_ONCE as usize) {
        let ids = start..=last.min(start.saturating_add(IDS_AT_ONCE - 1));
        let arguments: Vec<u8> = ids.flat_map(|id| U256::from(id).to_be_bytes::<32>()).collect();
        for result in call_each(provider, contract, C::SELECTOR, &arguments, 32, at).await? {
            let result = result.unwrap_or_default();
            let word = |index: usize| result.get(index * 32..(index + 1) * 32).map(U256::from_be_slice);
            answers.push(std::array::from_fn(|index| word(index).unwrap_or_default()));
        }
    }
    Ok(answers)
}
