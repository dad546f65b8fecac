//! Stands in for a price feed with Chainlink's interface.

use alloy::primitives::{Address, hex};
use alloy::providers::ext::AnvilApi as _;
use alloy::sol_types::SolValue as _;
use anyhow::Result;

use crate::anvil::Anvil;

/// Where the aggregator is once it has an answer.
pub const ADDRESS: Address = Address::repeat_byte(0xfe);
/// Code that returns the 160 bytes after it: push 160, push 10, push 0, codecopy, push 160, push 0, return.
const RETURNS_ROUND: &[u8] = &hex!("60a0600a5f3960a05ff3");
const DECIMALS: u64 = 2;

/// Lets the aggregator answer this price, as of the chain's present time.
///
/// # Errors
/// When Anvil does not answer.
pub async fn answer(anvil: &Anvil, cents: u64) -> Result<()> {
    let now = anvil.now().await?;
    // Every call gets these words, so the round's number is also the result of `decimals`.
    let round = [DECIMALS, cents, now, now, DECIMALS].abi_encode();
    anvil.provider().anvil_set_code(ADDRESS, [RETURNS_ROUND, &round].concat().into()).await?;
    anvil.mine(1).await
}
