//! How long a hosted controller's money for gas lasts. Nobody is beside it to add more, and without it the replicas end.

use std::time::Duration;

use iono_client::chain::{GasCosts, GasUse};
use iono_client::spending_keys::GasBalance;
use iono_controller::{EXTENSION_GAS, Replicas, extension_gas};
use iono_time::DAY;

/// A host's signer gets money for the gas of this many days and no more, since the host's provider can take it.
const USUAL_DAYS: u64 = 30;

/// The gas that it takes to keep extending the leases of the service's minimum number of replicas.
#[derive(Debug, Clone, Copy)]
pub struct GasNeed {
    replica_count: u64,
    extension: Duration,
}

impl GasNeed {
    /// The need of a service with these replicas.
    pub fn of(replicas: &Replicas) -> Self {
        Self {
            replica_count: replicas.min.max(1).into(),
            extension: replicas.times.lease.max(Duration::from_secs(1)),
        }
    }

    /// The transactions that a signer is given the money for, unless its owner names a sum.
    pub(crate) fn usual(self) -> GasUse {
        extension_gas(self.replica_count, self.extension, USUAL_DAYS)
    }

    /// The whole days for which a signer's money lasts. It is `None` where gas is free or sponsored.
    pub fn days(self, signer: &GasBalance, costs: GasCosts) -> Option<u64> {
        self.days_of(signer.pays_for(costs, EXTENSION_GAS))
    }

    fn days_of(self, extensions: u64) -> Option<u64> {
        let is_limited = extensions < u64::MAX;
        is_limited.then(|| extensions.saturating_mul(self.extension.as_secs()) / (self.replica_count * DAY))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn more_replicas_and_shorter_leases_use_the_money_sooner() {
        for (extensions, replica_count, lease_hours, days) in
            [(184, 1, 6, Some(46)), (184, 3, 6, Some(15)), (184, 3, 24, Some(61)), (u64::MAX, 3, 6, None)]
        {
            let need = GasNeed { replica_count, extension: Duration::from_hours(lease_hours) };
            assert_eq!(need.days_of(extensions), days);
            assert_eq!(need.days_of(need.usual().transactions), Some(USUAL_DAYS));
        }
    }
}
