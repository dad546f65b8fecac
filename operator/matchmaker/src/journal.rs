//! An operator that signs two results for one order loses half of its stake. This journal prevents that, also across a
//! crash, by storing each result before its signature is sent.
//!
//! A *root* is the hash of the results of all orders with one closing block and one set of operators. Its *anchor* is
//! the chain data on which those results depend: that block's hash and the seed. Ranking is a pure function, so only a
//! bug could produce a second root for one anchor.

use alloy::primitives::B256;
use anyhow::{Result, ensure};
use iono_database::{Change, SharedStore, StoreError};
use iono_quorum::Results;
use serde::{Deserialize, Serialize};

use crate::task::TaskId;

const NAMESPACE: &str = "signed";

#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
struct SignedRoot {
    close_hash: B256,
    seed: B256,
    root: B256,
}

/// Stores the root that is about to be signed; an error when another root was signed for the same anchor.
pub(crate) async fn record_root(store: &SharedStore, results: &Results) -> Result<()> {
    let key = key((results.close_block, results.set_era));
    let anchor = results.anchor;
    let signing = SignedRoot { close_hash: anchor.close_hash, seed: anchor.seed, root: results.root() };
    if let Some(document) = store.document(NAMESPACE, &key).await? {
        let signed: SignedRoot = document.parse()?;
        // After a re-org the anchor differs and another root is right. The earlier signature is void then, and cannot
        // be punished.
        let is_same_chain = (signed.close_hash, signed.seed) == (signing.close_hash, signing.seed);
        let contradicts = is_same_chain && signed.root != signing.root;
        if contradicts {
            tracing::error!(
                block = results.close_block,
                signed = %signed.root,
                "a bug: the root differs from the signed one; not signing"
            );
        }
        ensure!(
            !contradicts,
            "another root was signed for block {}: this daemon would contradict itself and does not sign",
            results.close_block
        );
    }
    store.change(&[Change::put(NAMESPACE, &key, &signing)?]).await?;
    Ok(())
}

/// Deletes the root of an old task.
pub(crate) async fn forget(store: &SharedStore, id: TaskId) -> Result<(), StoreError> {
    store.change(&[Change::delete(NAMESPACE, key(id))]).await
}

fn key((close_block, era): TaskId) -> String {
    format!("{close_block}:{era}")
}

#[cfg(test)]
mod tests {
    use alloy::primitives::Address;
    use iono_bindings::{BidWord, OrderWords};
    use iono_matching::{Bid, Weights};
    use iono_primitives::OrderId;
    use iono_quorum::{Anchor, ClosedOrder, Domain};

    use super::*;

    fn results(close_hash: u8, rate: u128) -> Results {
        let domain = Domain { chain_id: 1, tasks: Address::ZERO };
        let anchor = Anchor { close_hash: B256::repeat_byte(close_hash), seed: B256::ZERO };
        let bid = Bid(BidWord { provider: 1, rate, ..BidWord::default() }.packed()[0]);
        let words = OrderWords { close_block: 9, set_era: 4, ..OrderWords::default() }.packed();
        let order = ClosedOrder { order: OrderId(1), words, weights: Weights::default(), bids: vec![bid] };
        Results::compute(&domain, 9, 4, anchor, &[order]).unwrap()
    }

    #[tokio::test]
    async fn one_root_for_one_chain() {
        let store = iono_database::connect("sqlite::memory:", "matchmaker").await.unwrap();
        record_root(&store, &results(1, 5)).await.unwrap();
        record_root(&store, &results(1, 5)).await.unwrap();
        let error = record_root(&store, &results(1, 6)).await.unwrap_err().to_string();
        assert!(error.contains("contradict"), "{error}");
        // After a re-org another root is right.
        record_root(&store, &results(2, 6)).await.unwrap();
        forget(&store, (9, 4)).await.unwrap();
        record_root(&store, &results(2, 7)).await.unwrap();
    }
}
