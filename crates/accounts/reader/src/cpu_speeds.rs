//! The speeds that providers have registered for their processors, in tasks a second and core. Challenges hold them to
//! these speeds (SP-41).

use std::collections::BTreeMap;

use alloy::primitives::U256;
use iono_bindings::IChallengeRules::{self, speedOfCall};
use iono_challenge::REFERENCE_SPEED;
use iono_error::Result;
use schemars::JsonSchema;
use serde::Serialize;

use crate::chain::{CallContext as _, Chain};

/// A provider's registered speed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct CpuSpeed {
    /// The tasks that one core computes in a second.
    pub tasks_per_second: u32,
    /// The speed of one core in percent of the reference core.
    pub percent: u32,
}

impl CpuSpeed {
    /// Reads the speed of one provider; `None` when it has registered none, or the market has no such contract.
    pub async fn of(chain: &Chain, provider: u32) -> Result<Option<Self>> {
        let Some(rules) = chain.book.challenge_rules else { return Ok(None) };
        let speed = IChallengeRules::new(rules, &chain.rpc).speedOf(U256::from(provider)).call().await;
        Ok(Self::new(speed.or_call("cannot read the provider's speed")?))
    }

    /// Reads the speeds of the providers up to number `last` that have registered one.
    pub async fn all(chain: &Chain, last: u32) -> Result<BTreeMap<u32, Self>> {
        let Some(rules) = chain.book.challenge_rules else { return Ok(BTreeMap::new()) };
        let speeds = chain.view_each::<speedOfCall, 1>(rules, U256::from(last)).await?;
        Ok((1..)
            .zip(speeds)
            .filter_map(|(id, [speed])| Some((id, Self::new(speed.saturating_to())?)))
            .collect())
    }

    fn new(tasks_per_second: u32) -> Option<Self> {
        let percent =
            (u64::from(tasks_per_second) * 100 + u64::from(REFERENCE_SPEED / 2)) / u64::from(REFERENCE_SPEED);
        (tasks_per_second != 0).then_some(Self { tasks_per_second, percent: percent as u32 })
    }
}
