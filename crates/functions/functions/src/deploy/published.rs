//! Tells whether a plan needs a new version.

use alloy::primitives::keccak256;
use iono_bindings::FunctionTerms;
use iono_client::Result;

use super::Rollout;

impl Rollout<'_> {
    /// Whether the latest version has the plan and these leases.
    pub(super) async fn is_published(&self, leases: &[u64]) -> Result<bool> {
        let function = self.function;
        let latest = function.record(function.info.latest).await?;
        let is_unchanged = latest.endsAt == 0
            && latest.definition == keccak256(self.plan.definition.encode())
            && latest.nodes.iter().map(|node| node.lease).eq(leases.iter().copied())
            && are_terms_close_enough(&latest.terms, &self.plan.terms, self.plan.names_gas_rate)
            && !Box::pin(function.has_outdated_tip(function.info.latest)).await?;
        // A replaced key may be a stolen one, and only a new version ends its power to sign.
        Ok(is_unchanged && function.providers_with_replaced_key(&latest).await?.is_empty())
    }

    /// Whether all nodes have joined such a version, so that none will be paid for joining.
    pub(super) async fn has_started(&self, leases: &[u64]) -> Result<bool> {
        let function = self.function;
        Ok(self.is_published(leases).await? && function.record(function.info.latest).await?.startsAt != 0)
    }
}

/// Whether the published terms are so close to the planned ones that no new version is needed. Three terms follow
/// prices that change all the time. The fee for joining is ignored. For the cap on gas, the higher value may be 1.5
/// times the lower. The same holds for the rate at which gas is repaid, unless the owner has named that rate.
fn are_terms_close_enough(published: &FunctionTerms, planned: &FunctionTerms, names_gas_rate: bool) -> bool {
    let are_close = |one: u128, other: u128| one.max(other) * 2 <= one.min(other) * 3;
    let mut expected = FunctionTerms { joinFee: published.joinFee, ..planned.clone() };
    if are_close(published.gasCap.to(), planned.gasCap.to()) {
        expected.gasCap = published.gasCap;
    }
    if !names_gas_rate && are_close(published.gasRate.to(), planned.gasRate.to()) {
        expected.gasRate = published.gasRate;
    }
    *published == expected
}
