//! Reads all light nodes from the registry, page by page (SP-35).

use alloy::eips::BlockId;
use alloy::primitives::U256;
use alloy::providers::Provider;

use crate::Fizz;
use crate::IFizzRegistry::IFizzRegistryInstance;

/// Light nodes per page. Each takes 224 bytes, so a page has 45 kB.
const PAGE_SIZE: u32 = 200;

/// Calls `pick` for each light node at block `at`, sorted by id, and returns the results that are not `None`.
/// Light nodes whose proposal was withdrawn are included; their state is None.
///
/// # Errors
/// When the registry cannot be read, for example because the RPC does not have the block.
pub async fn light_nodes<P: Provider, T>(
    registry: &IFizzRegistryInstance<P>,
    at: BlockId,
    mut pick: impl FnMut(u32, Fizz) -> Option<T>,
) -> Result<Vec<T>, alloy::contract::Error> {
    let mut picked = Vec::new();
    for first in (1..=u32::MAX).step_by(PAGE_SIZE as usize) {
        let page = registry.nodesFrom(U256::from(first), U256::from(PAGE_SIZE)).block(at).call().await?;
        let is_last = page.len() < PAGE_SIZE as usize;
        picked.extend((first..).zip(page).filter_map(|(id, node)| pick(id, node)));
        if is_last {
            break;
        }
    }
    Ok(picked)
}
