//! Random waits before transactions that any operator may send.

use std::hash::{BuildHasher, RandomState};
use std::time::Duration;

/// Waits a random time of at most `longest`, so that of several operators one is first and the others see its
/// transaction.
pub async fn wait_random(longest: Duration) {
    let millis = u64::try_from(longest.as_millis()).unwrap_or(u64::MAX);
    // Each `RandomState` has new random keys, so the hash is a random number.
    let random = RandomState::new().hash_one(millis);
    tokio::time::sleep(Duration::from_millis(random % millis.saturating_add(1))).await;
}
