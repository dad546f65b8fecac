//! What a provider has earned and spent. All of it follows from the chain, but adding it up there takes the logs of
//! every block.

use serde::{Deserialize, Serialize};

/// What a provider has earned and spent in its last days (UTC), by its own records.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct ProviderEarnings {
    /// The sum of all days in `days`.
    pub total: ProfitAndLoss,
    /// The days on which something was earned or spent, the oldest first.
    pub days: Vec<DayOfEarnings>,
}

impl ProviderEarnings {
    /// The number of days that a provider publishes, today included.
    pub const PUBLISHED_DAYS: u64 = 30;
}

/// What a provider has earned and spent on one day.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct DayOfEarnings {
    /// The date in UTC, such as `2027-01-31`.
    pub day: String,
    /// Income and costs of the day.
    pub dollars: ProfitAndLoss,
}

/// US dollars at the present prices, as decimals. Costs are negative, and `left` is the sum of the other amounts.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct ProfitAndLoss {
    /// What leases have earned after the market's fees, settled or not.
    pub rent: String,
    /// The gas of bids that have not won.
    pub lost_bids: String,
    /// All other gas of the hot key.
    pub other_gas: String,
    /// Stake that was slashed.
    pub penalties: String,
    /// The profit, or the loss if it is negative.
    pub left: String,
}
