//! Finds out whether a re-org has removed stored blocks, and which.
//!
//! The cursor is the last block that the follower has stored. A public endpoint has several nodes behind it, some of
//! them late, so a block that is missing proves no re-org. Only another hash at the same number does.

use std::cmp::Ordering;

use iono_database::{BlockRef, SharedStore};

use crate::ChainError;
use crate::error::FollowError;
use crate::fetch::Fetcher;

/// Whether the cursor's block is on the chain that ends with `head`.
pub(crate) async fn is_on_chain(
    fetcher: &Fetcher,
    store: &SharedStore,
    cursor: BlockRef,
    head: BlockRef,
) -> Result<bool, FollowError> {
    Ok(match head.number.cmp(&cursor.number) {
        Ordering::Equal => head.hash == cursor.hash,
        Ordering::Greater => is_canonical(fetcher, cursor).await?,
        // A shorter chain, or an endpoint that lags behind: only a different hash is a re-org.
        Ordering::Less => {
            let stored = store.blocks().await.map_err(ChainError::from)?;
            stored.iter().find(|block| block.number == head.number).is_none_or(|block| *block == head)
        }
    })
}

/// The highest stored block that is still on the chain, after a re-org has removed the cursor's.
pub(crate) async fn last_common_block(
    fetcher: &Fetcher,
    store: &SharedStore,
    cursor: u64,
    head: u64,
) -> Result<Option<u64>, FollowError> {
    for block in store.blocks().await.map_err(ChainError::from)? {
        if block.number < cursor && block.number <= head && is_canonical(fetcher, block).await? {
            tracing::warn!(from = cursor, to = block.number, "the chain was re-organised");
            return Ok(Some(block.number));
        }
    }
    tracing::warn!(from = cursor, "the chain was re-organised deeper than is remembered; reading it again");
    Ok(None)
}

/// Whether the endpoint's chain has this block. An endpoint without a block of that number is behind, which is an error
/// here.
async fn is_canonical(fetcher: &Fetcher, block: BlockRef) -> Result<bool, FollowError> {
    Ok(fetcher.existing_header(block.number).await?.block.hash == block.hash)
}
