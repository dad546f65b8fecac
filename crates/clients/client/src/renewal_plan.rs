//! A tenant's request that a new lease renews. The renewal takes effect when the lease is *marked* in the contract of
//! its spending key. Until then the client's store keeps the plan, so that a resumed deployment still sets the mark.

use iono_time::DAY;
use serde::{Deserialize, Serialize};

/// What a tenant asks of a renewal, before the lease's price is known.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RenewalPlan {
    /// For how long the lease is kept, from the time at which it is marked.
    pub seconds: u64,
    /// The most that all renewals may cost, in whole tokens such as `12.5`. By default it is the price of that time.
    pub budget: Option<String>,
}

impl Default for RenewalPlan {
    fn default() -> Self {
        Self { seconds: 30 * DAY, budget: None }
    }
}
