//! The weights by which bids are scored. A version never changes; new ones are added.

#[cfg(test)]
mod tests;

use alloy::primitives::U256;
use futures::future::try_join_all;
use iono_bindings::{IMatchPolicy, TermsWord};
use iono_client::chain::{CallContext as _, Chain};
use iono_client::tx::{Step, StepReceipt};
use iono_client::{Client, Error, ErrorKind, Result};
pub use iono_matching::Weights;
use serde::Serialize;

/// What the weights of a policy sum to.
const WHOLE_BP: u32 = 10_000;
/// Bits of a weight in a policy's word.
const WEIGHT_BITS: usize = 16;

/// A version of the weights on the chain.
#[derive(Debug, Clone, Copy)]
pub struct PolicyVersion {
    /// The version's number, from 1.
    pub version: u64,
    /// Whether new orders use the version.
    pub is_active: bool,
    /// The version's weights.
    pub weights: Weights,
}

/// Weights that sum to a whole, packed as the contract takes them.
#[derive(Debug, Clone, Copy)]
pub struct Policy(U256);

impl Policy {
    /// Fails unless the weights sum to 10,000.
    pub fn new(weights: &Weights) -> Result<Self> {
        let parts = parts(weights);
        let sum: u32 = parts.into_iter().map(u32::from).sum();
        if sum != WHOLE_BP {
            return Err(Error::new(ErrorKind::Usage, format!("the weights sum to {sum}, not to 10,000")));
        }
        // The first weight has the lowest bits, and the cap of the stake lies above the last.
        let mut word = U256::from(weights.stake_cap);
        for part in parts.into_iter().rev() {
            word = (word << WEIGHT_BITS) | U256::from(part);
        }
        Ok(Self(word))
    }
}

/// A new version of the weights.
#[derive(Debug, Clone, Serialize)]
pub struct PolicyAdded {
    /// The version's number.
    pub version: u64,
    /// The weights, packed into a word.
    pub weights: U256,
    /// The transactions that were sent.
    pub transactions: Vec<StepReceipt>,
}

/// The weights in the order of [`WEIGHT_NAMES`](iono_client::governance::WEIGHT_NAMES).
pub fn parts(weights: &Weights) -> [u16; 8] {
    let Weights { price, region, rating, availability, slashes, tier, stake, random, stake_cap: _ } =
        *weights;
    [price, region, rating, availability, slashes, tier, stake, random]
}

/// Reads all versions, oldest first.
pub async fn list(chain: &Chain) -> Result<Vec<PolicyVersion>> {
    let contract = chain.policies();
    let latest: u64 = contract.latest().call().await.or_call("cannot read the policies")?.saturating_to();
    let reads = (1..=latest).map(async |version| {
        contract.weightsOf(U256::from(version)).call().await.or_call("cannot read a policy")
    });
    let words = try_join_all(reads).await?;
    let terms = chain.tokens().termsWord().call().await.or_call("cannot read the market's terms")?;
    let active = u64::from(TermsWord::read([terms]).policy);
    let versions = (1..).zip(words).map(|(version, word)| PolicyVersion {
        version,
        is_active: version == active,
        weights: Weights::from_word(word),
    });
    Ok(versions.collect())
}

/// Adds a version. Orders use it once [`terms::use_policy`](crate::terms::use_policy) picks it.
pub async fn add(client: &Client, policy: Policy) -> Result<PolicyAdded> {
    let contract = client.chain().book.match_policy;
    let call = IMatchPolicy::addVersionCall { weights: policy.0 };
    let receipt = client.send(Step::new("add_policy", "add a policy", contract, &call)).await?;
    let version =
        receipt.event::<IMatchPolicy::VersionAdded>().map_or(0, |event| event.version.saturating_to());
    Ok(PolicyAdded { version, weights: policy.0, transactions: vec![receipt] })
}
