//! The markets and orders that are simulated.

use std::time::Duration;

use crate::chain::Chain;
use crate::host::Rule;
use crate::market::{Market, Tenant};
use crate::report::Report;

const MINUTE: Duration = Duration::from_secs(60);
pub(crate) const HOUR: Duration = Duration::from_secs(60 * 60);

/// Which rules the hosts follow.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Fleet {
    All(Rule),
    /// Every tenth host has the rule of 0.4.0.
    Mixed,
}

impl Fleet {
    pub(crate) const CURRENT: Self = Self::All(Rule::Spread);

    fn market(self, chain: Chain, hosts: u32) -> Market {
        let seed = std::env::var("IONO_SEED").map_or(1, |seed| seed.parse().expect("IONO_SEED is a number"));
        let rule_of = |index: u32| match self {
            Self::All(rule) => rule,
            Self::Mixed if index.is_multiple_of(10) => Rule::FirstOrder,
            Self::Mixed => Rule::Spread,
        };
        Market::new(chain, hosts, rule_of, seed)
    }
}

/// 1,000 orders in one block, whose leases outlast the run.
pub(crate) fn burst(chain: Chain, fleet: Fleet, hosts: u32) -> Report {
    let mut market = fleet.market(chain, hosts);
    for _ in 0..1_000 {
        market.schedule(Duration::ZERO, Tenant::Honest { lease_time: HOUR, attempt: 1 });
    }
    market.run()
}

/// One order a second. Leases last ten minutes, so the cheapest hosts return and have to be found again.
pub(crate) fn stream(chain: Chain, fleet: Fleet, hosts: u32, duration: Duration) -> Report {
    let mut market = fleet.market(chain, hosts);
    for second in 0..duration.as_secs() {
        market.schedule(Duration::from_secs(second), Tenant::Honest { lease_time: 10 * MINUTE, attempt: 1 });
    }
    market.run()
}

/// 20 free hosts, and a stranger who always has so many orders open. An honest order comes about every two minutes.
pub(crate) fn stranger(chain: Chain, open_orders: u32, duration: Duration) -> Report {
    // It is no multiple of a window, so honest orders meet the stranger's in every phase.
    const INTERVAL: Duration = Duration::from_millis(120_700);
    let mut market = Fleet::CURRENT.market(chain, 20);
    for index in 0..open_orders {
        market.schedule(chain.time_of(chain.bid_blocks) * index / open_orders, Tenant::Stranger);
    }
    for index in 0..duration.div_duration_f64(INTERVAL) as u32 {
        market.schedule(INTERVAL * index, Tenant::Honest { lease_time: MINUTE / 2, attempt: 1 });
    }
    market.run()
}
