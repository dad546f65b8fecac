//! Decides which providers an account's orders leave out because it has marked them. A *mark of a false end* says that
//! a provider lied about why a lease ended.
//!
//! The market records a mark under the owner of the lease's wallet, which may be a spending key. Whoever has stolen a
//! signer's secret can mark through that key, and must not thereby choose the providers of the key's owner or of other
//! signers. So a key's mark counts only if it was made by the account that orders, or by the owner of the key that
//! pays.

use std::collections::BTreeSet;

use alloy::primitives::{Address, U256};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use iono_bindings::ISpendingKey::markerOfCall;
use iono_error::Result;
use iono_reader::chain::{CONCURRENT_READS, Chain};
use iono_reader::false_ends::marked_by;

use super::directory::contracts_of;
use super::read_info;
use crate::client::Client;

impl Client {
    /// The providers among the given ones that the account has marked, or the owner of the spending key with which it
    /// pays.
    pub(crate) async fn marked_providers(&self, providers: &[u32]) -> Result<BTreeSet<u32>> {
        let chain = self.chain();
        let mut markers = BTreeSet::from([self.address().await?]);
        markers.extend(self.chosen_spending_key().await?.map(|key| key.owner()));
        let mut marked = BTreeSet::new();
        for account in &markers {
            marked.extend(marked_by(chain, *account, providers.to_vec()).await?);
            let keys = contracts_of(chain, *account).await?;
            let reads: Vec<_> = keys.into_iter().map(|key| marks_of_key(chain, key, providers)).collect();
            let marks: Vec<_> = stream::iter(reads).buffered(CONCURRENT_READS).try_collect().await?;
            let binding = marks.into_iter().flatten().filter(|mark| markers.contains(&mark.marker));
            marked.extend(binding.map(|mark| mark.provider));
        }
        Ok(marked)
    }
}

/// A mark that was made through a spending key.
struct KeyMark {
    provider: u32,
    /// The key's owner, or its signer at that time.
    marker: Address,
}

async fn marks_of_key(chain: &Chain, key: Address, providers: &[u32]) -> Result<Vec<KeyMark>> {
    let marked = marked_by(chain, key, providers.to_vec()).await?;
    if marked.is_empty() {
        return Ok(Vec::new());
    }
    let calls = marked.iter().map(|provider| markerOfCall { provider: U256::from(*provider) }).collect();
    let recorded: Option<Vec<Address>> = chain.try_view_all(key, calls).await?.into_iter().collect();
    let markers = match recorded {
        Some(markers) => markers,
        // A key of an earlier release does not record who has marked.
        None => vec![read_info(chain, key).await?.signer; marked.len()],
    };
    Ok(marked.into_iter().zip(markers).map(|(provider, marker)| KeyMark { provider, marker }).collect())
}
