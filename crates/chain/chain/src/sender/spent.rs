//! Adds up what a daemon's transactions have cost, also those that reverted.

use std::collections::{BTreeMap, VecDeque};

use alloy::primitives::{B256, Selector, U256};
use iono_database::{Change, SharedStore, StoreError};
use iono_time::{DAY, Timestamp};
use serde::{Deserialize, Serialize};

const NAMESPACE: &str = "sender";
const KEY: &str = "gas_spent";
/// The namespace of the sums by day. A key is the number of days since 1970.
const DAYS_NAMESPACE: &str = "gas_by_day";
/// A crash or a re-org shows a receipt again, so this many of the latest transactions are remembered.
const REMEMBERED_TRANSACTIONS: usize = 128;

/// The cost of all transactions that were sent through one store.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct GasSpent {
    /// The cost of all transactions in wei, with a rollup's fees for L1.
    pub wei: U256,
    /// The number of transactions.
    pub transactions: u64,
    latest: VecDeque<B256>,
}

/// The cost of some transactions.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct GasOfCalls {
    /// The cost of the transactions in wei, with a rollup's fees for L1.
    pub wei: U256,
    /// The number of transactions.
    pub transactions: u64,
}

/// The transactions of one day in UTC, by the function that they called.
pub type GasOfDay = BTreeMap<Selector, GasOfCalls>;

/// A transaction that was mined.
pub(super) struct Payment<'a> {
    pub(super) transaction: B256,
    pub(super) call_data: &'a [u8],
    pub(super) wei: U256,
    /// When its receipt was seen, which decides the day that it counts for.
    pub(super) seen_at: Timestamp,
}

impl GasSpent {
    /// Reads the sums.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn read(store: &SharedStore) -> Result<Self, StoreError> {
        match store.document(NAMESPACE, KEY).await? {
            Some(document) => document.parse(),
            None => Ok(Self::default()),
        }
    }

    /// Reads the sums of each day, by the number of days since 1970. Earlier releases have kept only the totals.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn by_day(store: &SharedStore) -> Result<BTreeMap<u64, GasOfDay>, StoreError> {
        let mut days = BTreeMap::new();
        for document in store.documents(DAYS_NAMESPACE).await? {
            if let Ok(day) = document.key.parse() {
                days.insert(day, document.parse()?);
            }
        }
        Ok(days)
    }

    /// Adds a transaction, unless it was counted before.
    pub(super) async fn add(store: &SharedStore, payment: Payment<'_>) -> Result<(), StoreError> {
        let Payment { transaction, call_data, wei, seen_at } = payment;
        let mut spent = Self::read(store).await?;
        if spent.latest.contains(&transaction) {
            return Ok(());
        }
        spent.wei = spent.wei.saturating_add(wei);
        spent.transactions += 1;
        spent.latest.push_front(transaction);
        spent.latest.truncate(REMEMBERED_TRANSACTIONS);

        let day = (seen_at.as_secs() / DAY).to_string();
        let stored = store.document(DAYS_NAMESPACE, &day).await?;
        let mut of_day: GasOfDay = stored.map(|document| document.parse()).transpose()?.unwrap_or_default();
        let function = Selector::new(call_data.first_chunk().copied().unwrap_or_default());
        let calls = of_day.entry(function).or_default();
        calls.wei = calls.wei.saturating_add(wei);
        calls.transactions += 1;
        store
            .change(&[Change::put(NAMESPACE, KEY, &spent)?, Change::put(DAYS_NAMESPACE, day, &of_day)?])
            .await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_receipt_that_is_seen_again_counts_once() {
        let store = iono_database::connect("sqlite::memory:", "provider").await.unwrap();
        for (transaction, unix_seconds) in [(1, 0), (2, DAY), (1, DAY)] {
            let transaction = B256::with_last_byte(transaction);
            let seen_at = Timestamp::from_secs(unix_seconds);
            let payment = Payment { transaction, call_data: &[9; 36], wei: U256::from(7), seen_at };
            GasSpent::add(&store, payment).await.unwrap();
        }
        let spent = GasSpent::read(&store).await.unwrap();
        assert_eq!(spent.wei, U256::from(14));
        assert_eq!(spent.transactions, 2);
        let one_call =
            GasOfDay::from([(Selector::repeat_byte(9), GasOfCalls { wei: U256::from(7), transactions: 1 })]);
        assert_eq!(GasSpent::by_day(&store).await.unwrap(), [(0, one_call.clone()), (1, one_call)].into());
    }
}
