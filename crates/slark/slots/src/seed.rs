//! Seeds of blocks.

use alloy::eips::BlockId;
use alloy::primitives::{Address, B256, U256, keccak256};
use alloy::providers::{DynProvider, Provider as _};
use alloy::sol_types::SolValue as _;
use anyhow::{Context as _, Result, ensure};
use iono_bindings::{IRandomness, revert_from_call};

/// The seed of a block, however old that is.
///
/// Contracts see the hashes of only 8,191 blocks, which are less than half a slot with blocks of 200 ms. The seed of an
/// older block is therefore computed from its header, which also nodes without old state have.
///
/// # Errors
/// While it is not known, when nobody has submitted a seed of drand in time, or when the chain cannot be read.
pub async fn read_seed(provider: &DynProvider, randomness: Address, block: u64) -> Result<B256> {
    // A contract cannot read the hash of the block that it runs in. Where `pending` is the same as `latest`, the seed is
    // known one block later.
    let contract = IRandomness::new(randomness, provider);
    let error = match contract.seedOf(U256::from(block)).block(BlockId::pending()).call().await {
        Ok(seed) => return Ok(seed),
        Err(error) => error,
    };
    let is_too_old = revert_from_call(&error).is_some_and(|revert| revert.code == "Randomness_Gone");
    if !is_too_old {
        return Err(error.into());
    }
    check_seeds_are_hashes(provider, randomness)
        .await
        .with_context(|| format!("the chain no longer has the seed of block {block}"))?;
    let old = provider.get_block_by_number(block.into()).await?;
    let old = old.with_context(|| format!("the RPC does not have block {block}"))?;
    Ok(seed_from_hash(block, old.header.hash))
}

/// Fails unless the contract gives a recent block the seed of [`seed_from_hash`]. In a market with seeds from drand, a seed
/// from a hash would be one that no other daemon has.
async fn check_seeds_are_hashes(provider: &DynProvider, randomness: Address) -> Result<()> {
    let head = provider.get_block(BlockId::latest()).await?.context("the RPC has no block")?.header;
    let parent = head.number.saturating_sub(1);
    let contract = IRandomness::new(randomness, provider);
    let seed = contract.seedOf(U256::from(parent)).block(head.number.into()).call().await?;
    ensure!(seed == seed_from_hash(parent, head.parent_hash), "this market's seeds are no block hashes");
    Ok(())
}

/// The seed that follows from a block's hash. It must match `BlockHashRandomness.seedOf`.
fn seed_from_hash(block: u64, hash: B256) -> B256 {
    keccak256((hash, U256::from(block)).abi_encode())
}
