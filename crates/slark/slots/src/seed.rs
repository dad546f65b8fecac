//! Seeds of blocks.

use alloy::eips::BlockId;
use alloy::primitives::{Address, B256, U256};
use alloy::providers::DynProvider;
use anyhow::Result;
use iono_bindings::IRandomness;

/// The seed of a block.
///
/// # Errors
/// While it is not known, or when the chain cannot be read.
pub async fn read_seed(provider: &DynProvider, randomness: Address, block: u64) -> Result<B256> {
    let randomness = IRandomness::new(randomness, provider);
    // On the pending block, since a contract cannot read the hash of the block that it runs in.
    Ok(randomness.seedOf(U256::from(block)).block(BlockId::pending()).call().await?)
}
