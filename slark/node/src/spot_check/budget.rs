//! What spot checks have spent in a day. The most that a check may cost is stored before its order is sent, so no crash
//! lets the node spend more.
//!
//! Days begin at midnight UTC.

use alloy::primitives::{Address, U256};
use iono_database::{Change, SharedStore, StoreError};
use iono_time::{DAY, Timestamp};
use serde::{Deserialize, Serialize};

/// The store's namespace for what was spent. Its keys are the addresses of tokens.
const NAMESPACE: &str = "spot-check-budget";

#[derive(Default, Serialize, Deserialize)]
struct Spent {
    day: u64,
    /// The amount that was spent on that day, in the token's smallest unit.
    amount: U256,
}

/// Counts an amount at this time; false if it would exceed the budget of that day.
pub(super) async fn spend(
    store: &SharedStore,
    now: Timestamp,
    token: Address,
    amount: U256,
    budget: U256,
) -> Result<bool, StoreError> {
    let stored = store.document(NAMESPACE, &token.to_string()).await?;
    let mut spent: Spent = stored.map(|document| document.parse()).transpose()?.unwrap_or_default();
    let today = now.as_secs() / DAY;
    // A clock that is set back begins no new day.
    if today > spent.day {
        spent = Spent { day: today, amount: U256::ZERO };
    }
    spent.amount = spent.amount.saturating_add(amount);
    if spent.amount > budget {
        return Ok(false);
    }
    store.change(&[Change::put(NAMESPACE, token, &spent)?]).await?;
    Ok(true)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn the_budget_is_new_each_day_and_not_when_the_clock_is_set_back() {
        let store = iono_database::connect("sqlite::memory:", "slark").await.unwrap();
        let steps =
            [(DAY, 6, true), (DAY, 5, false), (2 * DAY - 1, 4, true), (0, 1, false), (2 * DAY, 10, true)];
        for (now, amount, fits) in steps {
            let spent =
                spend(&store, Timestamp::from_secs(now), Address::ZERO, U256::from(amount), U256::from(10))
                    .await;
            assert_eq!(spent.unwrap(), fits, "{amount} at {now}");
        }
    }
}
