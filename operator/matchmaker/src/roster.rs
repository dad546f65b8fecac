//! Loads the operators from the store.

use alloy::primitives::Address;
use iono_database::{LogQuery, SharedStore, StoreError};
use iono_quorum::Roster;

/// Derives the roster from all stored logs of the registry; there are few.
pub(crate) async fn load(store: &SharedStore, registry: Address) -> Result<Roster, StoreError> {
    let query = LogQuery { address: Some(registry), ..LogQuery::blocks(0..=u64::MAX) };
    let mut roster = Roster::default();
    store.logs(&query).await?.iter().for_each(|log| roster.apply(&log.log));
    Ok(roster)
}
