//! What a day of a service costs in dollars, with the gas of its controller.

use std::time::Duration;

use alloy::primitives::U256;
use iono_bindings::LeaseWords;
use iono_client::chain::GasUse;
use iono_client::whole_price::Dollars;
use iono_time::DAY;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The gas of an extension through a spending key.
pub const EXTENSION_GAS: GasUse = GasUse { transactions: 1, gas: 110_000, new_slots: 1 };

/// What 24 hours cost with the leases that run now, at the present prices. A replacement and a vault cost more.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DailyCost {
    /// Rent and gas together.
    pub total_dollars: Dollars,
    /// The rent of the replicas and of a host, with fees.
    pub rent_dollars: Dollars,
    /// The gas with which the controller extends the replicas.
    pub gas_dollars: Dollars,
}

impl DailyCost {
    pub(crate) fn new(rent_dollars: Dollars, gas_dollars: Dollars) -> Self {
        Self { total_dollars: rent_dollars + gas_dollars, rent_dollars, gas_dollars }
    }

    /// The cost with the rent of one more lease.
    #[must_use]
    pub fn with_rent(self, dollars: Dollars) -> Self {
        Self::new(self.rent_dollars + dollars, self.gas_dollars)
    }
}

/// The rent of a lease for a day with its fee, in the token's smallest unit.
pub fn daily_rent(lease: &LeaseWords) -> U256 {
    lease.rate().extension_cost(0, DAY, lease.decimals, lease.payer_fee)
}

/// The extensions that keep some replicas paid for some days, if each adds `extension`.
pub fn extension_gas(replica_count: u64, extension: Duration, days: u64) -> GasUse {
    let extensions = (replica_count * days * DAY).div_ceil(extension.as_secs().max(1));
    GasUse {
        transactions: extensions,
        gas: extensions.saturating_mul(EXTENSION_GAS.gas),
        new_slots: extensions.saturating_mul(EXTENSION_GAS.new_slots),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_replica_is_extended_once_in_its_duration() {
        for (replicas, lease_hours, days, extensions) in
            [(0, 6, 1, 0), (2, 6, 1, 8), (2, 6, 30, 240), (1, 48, 1, 1)]
        {
            assert_eq!(
                extension_gas(replicas, Duration::from_hours(lease_hours), days).transactions,
                extensions
            );
        }
    }
}
