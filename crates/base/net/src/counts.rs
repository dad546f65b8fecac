//! Counts what is open by key, such as connections by address.

use std::collections::HashMap;
use std::hash::Hash;
use std::sync::Arc;

use parking_lot::Mutex;

type ByKey<K> = Arc<Mutex<HashMap<K, usize>>>;

/// Counters by key. Keys with nothing open take no memory.
#[derive(Debug)]
pub struct Counts<K>(ByKey<K>);

/// One counted item; dropping it lowers the count.
#[derive(Debug)]
pub struct Permit<K: Eq + Hash> {
    key: K,
    counts: ByKey<K>,
}

impl<K> Default for Counts<K> {
    fn default() -> Self {
        Self(Arc::default())
    }
}

impl<K: Clone + Eq + Hash> Counts<K> {
    /// Counts one more of `key`; `None` when there are `limit` already.
    #[must_use]
    pub fn acquire(&self, key: K, limit: usize) -> Option<Permit<K>> {
        let mut counts = self.0.lock();
        if counts.get(&key).copied().unwrap_or_default() >= limit {
            return None;
        }
        *counts.entry(key.clone()).or_default() += 1;
        Some(Permit { key, counts: Arc::clone(&self.0) })
    }
}

impl<K: Eq + Hash> Drop for Permit<K> {
    fn drop(&mut self) {
        let mut counts = self.counts.lock();
        if let Some(count) = counts.get_mut(&self.key) {
            *count -= 1;
            if *count == 0 {
                counts.remove(&self.key);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_key_has_its_own_limit() {
        let counts = Counts::default();
        let first = counts.acquire("a", 1);
        assert!(first.is_some() && counts.acquire("a", 1).is_none());
        assert!(counts.acquire("b", 1).is_some());
        drop(first);
        assert!(counts.0.lock().is_empty());
        assert!(counts.acquire("a", 1).is_some());
    }
}
