//! Tells whether a deployment or repair has to publish a new version. Each version costs gas and the nodes' fees for
//! joining, so a repeated deployment keeps the latest one if that still matches the *plan*: the definition and the
//! terms that the owner wants now.

use alloy::primitives::keccak256;
use iono_bindings::FunctionTerms;
use iono_client::Result;

use super::Rollout;

impl Rollout<'_> {
    /// Whether the latest version has the plan and these leases.
    pub(super) async fn is_published(&self, leases: &[u64]) -> Result<bool> {
        let function = self.function;
        let latest = function.record(function.info.latest).await?;
        let has_ended = latest.endsAt != 0;
        if has_ended {
            return Ok(false);
        }
        let has_same_definition = latest.definition == keccak256(self.plan.definition.encode());
        let has_same_leases = latest.nodes.iter().map(|node| node.lease).eq(leases.iter().copied());
        if !has_same_definition || !has_same_leases {
            return Ok(false);
        }
        if !are_terms_close_enough(&latest.terms, &self.plan.terms, self.plan.names_gas_rate) {
            return Ok(false);
        }
        // A version may repay gas with the tip of the time of its publication, which can have become too low.
        if function.has_outdated_tip(function.info.latest).await? {
            return Ok(false);
        }
        // A provider's replaced hot key may be a stolen one, and only a new version ends its power to sign.
        Ok(function.providers_with_replaced_key(&latest).await?.is_empty())
    }

    /// Whether all nodes have joined such a version, so that none will be paid for joining.
    pub(super) async fn has_started(&self, leases: &[u64]) -> Result<bool> {
        let function = self.function;
        Ok(self.is_published(leases).await? && function.record(function.info.latest).await?.startsAt != 0)
    }
}

/// Whether the higher of two prices is at most 1.5 times the lower.
fn are_close(one: u128, other: u128) -> bool {
    one.max(other) * 2 <= one.min(other) * 3
}

/// Whether the published terms are so close to the planned ones that no new version is needed. Three terms follow
/// prices that change all the time. The fee for joining is ignored. For the cap on gas, the higher value may be 1.5
/// times the lower. The same holds for the rate at which gas is repaid, unless the owner has named that rate.
fn are_terms_close_enough(published: &FunctionTerms, planned: &FunctionTerms, names_gas_rate: bool) -> bool {
    let mut expected = FunctionTerms { joinFee: published.joinFee, ..planned.clone() };
    if are_close(published.gasCap.to(), planned.gasCap.to()) {
        expected.gasCap = published.gasCap;
    }
    if !names_gas_rate && are_close(published.gasRate.to(), planned.gasRate.to()) {
        expected.gasRate = published.gasRate;
    }
    *published == expected
}
