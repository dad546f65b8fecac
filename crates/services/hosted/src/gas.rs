//! How long a hosted controller's ether lasts. Nobody is beside it to add more, and without ether its replicas end.

use iono_client::chain::GasUse;
use iono_client::token::ether;
use iono_client::{Client, Result, U256};
use iono_controller::Replicas;
use iono_time::DAY;

/// An extension through a spending key.
const EXTENSION_GAS: GasUse = GasUse { transactions: 1, gas: 110_000, new_slots: 1 };
/// The host's provider can take the ether, so it gets no more than for this many days.
const USUAL_DAYS: u64 = 30;
/// Unasked, a service takes at most one in so many parts of its owner's ether.
const OWNERS_PARTS: u64 = 4;

/// The ether that extending the least number of replicas takes, at the present price of gas.
#[derive(Debug, Clone, Copy)]
pub struct GasNeed {
    wei_per_day: U256,
}

impl GasNeed {
    /// Reads the price of gas.
    pub async fn of(client: &Client, replicas: &Replicas) -> Result<Self> {
        let wei_per_extension = client.chain().gas_costs().await?.expected_wei(EXTENSION_GAS);
        Ok(Self::at(wei_per_extension, replicas.min, replicas.times.lease_secs))
    }

    fn at(wei_per_extension: U256, replica_count: u32, lease_seconds: u64) -> Self {
        let leased_seconds_per_day = U256::from(u64::from(replica_count.max(1)) * DAY);
        let wei_per_day =
            wei_per_extension.saturating_mul(leased_seconds_per_day) / U256::from(lease_seconds.max(1));
        Self { wei_per_day }
    }

    /// The wei for a signer whose owner names no amount.
    pub async fn usual_wei(self, client: &Client) -> Result<U256> {
        let owners_wei = ether(client.chain(), client.address().await?).await?;
        let for_days = (self.wei_per_day * U256::from(USUAL_DAYS)).min(owners_wei / U256::from(OWNERS_PARTS));
        Ok(for_days.max(client.default_gas_allowance().await?))
    }

    /// The whole days for which some wei last. It is `None` where gas is free.
    pub fn days(self, wei: U256) -> Option<u64> {
        wei.checked_div(self.wei_per_day).map(|days| days.saturating_to())
    }
}

#[cfg(test)]
mod tests {
    use iono_time::HOUR;

    use super::*;

    #[test]
    fn more_replicas_shorter_leases_and_dearer_gas_use_the_ether_sooner() {
        let gwei = 1_000_000_000_u64;
        let wei = U256::from(24_000_000 * gwei);
        for (wei_per_gas, replicas, lease_hours, days) in [
            (gwei, 0, 6, Some(46)),
            (gwei, 3, 6, Some(15)),
            (gwei, 3, 24, Some(61)),
            (5 * gwei, 3, 6, Some(3)),
            (0, 3, 6, None),
        ] {
            let wei_per_extension = U256::from(130_000 * wei_per_gas);
            assert_eq!(GasNeed::at(wei_per_extension, replicas, lease_hours * HOUR).days(wei), days);
        }
    }
}
