//! Keeps the small files of sites in memory, so that their owners pay the holders for them once.

use alloy_primitives::B256;
use bytes::Bytes;
use lru::LruCache;
use parking_lot::Mutex;

use crate::encoding::Encoding;

/// The largest file that is cached. A larger one is read from the holders as its visitor takes it.
pub(crate) const MAX_FILE_BYTES: u64 = 4 << 20;
const MAX_BYTES: usize = 128 << 20;
/// An entry takes about this much memory beside its content.
const ENTRY_BYTES: usize = 256;
/// So many files are read for the cache at once.
const CONCURRENT_LOADS: usize = 32;
/// The most files of one vault that are read for the cache at once. A vault whose holders are slow must not take all
/// loads.
const CONCURRENT_LOADS_OF_VAULT: usize = 4;

/// Names a file's content. The site's owner states the hash, and could state that of another site's file. So the key
/// also has the label that names the site.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) struct CacheKey {
    pub(crate) label: String,
    pub(crate) hash: B256,
    pub(crate) encoding: Encoding,
}

pub(crate) struct SiteCache {
    entries: Mutex<Entries>,
    /// The vault of each file that is being read.
    loads: Mutex<Vec<B256>>,
}

/// The right to read one whole file into memory. It ends when it is dropped.
pub(crate) struct Load<'a> {
    cache: &'a SiteCache,
    vault: B256,
}

impl Drop for Load<'_> {
    fn drop(&mut self) {
        let mut loads = self.cache.loads.lock();
        if let Some(place) = loads.iter().position(|vault| *vault == self.vault) {
            loads.swap_remove(place);
        }
    }
}

struct Entries {
    by_use: LruCache<CacheKey, Bytes>,
    bytes: usize,
}

impl SiteCache {
    pub(crate) fn new() -> Self {
        let entries = Entries { by_use: LruCache::unbounded(), bytes: 0 };
        Self { entries: Mutex::new(entries), loads: Mutex::default() }
    }

    pub(crate) fn get(&self, key: &CacheKey) -> Option<Bytes> {
        self.entries.lock().by_use.get(key).cloned()
    }

    /// Takes the right to read a file into the cache; `None` while too many files are read. Nobody waits for a load, so
    /// slow holders delay only their own sites.
    pub(crate) fn begin_load(&self, vault: B256) -> Option<Load<'_>> {
        let mut loads = self.loads.lock();
        let own_loads = loads.iter().filter(|other| **other == vault).count();
        if loads.len() >= CONCURRENT_LOADS || own_loads >= CONCURRENT_LOADS_OF_VAULT {
            return None;
        }
        loads.push(vault);
        Some(Load { cache: self, vault })
    }

    /// Adds a file, and drops those that were not asked for the longest.
    pub(crate) fn insert(&self, key: CacheKey, content: Bytes) {
        let mut entries = self.entries.lock();
        entries.bytes += content.len() + ENTRY_BYTES;
        if let Some(replaced) = entries.by_use.put(key, content) {
            entries.bytes -= replaced.len() + ENTRY_BYTES;
        }
        while entries.bytes > MAX_BYTES
            && let Some((_, dropped)) = entries.by_use.pop_lru()
        {
            entries.bytes -= dropped.len() + ENTRY_BYTES;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slow_vault_leaves_loads_to_the_others() {
        let cache = SiteCache::new();
        let begin = |number| cache.begin_load(B256::with_last_byte(number));
        let slow: Vec<_> = (0..100).filter_map(|_| begin(0)).collect();
        let others: Vec<_> = (1..100).filter_map(begin).collect();
        assert_eq!(slow.len(), CONCURRENT_LOADS_OF_VAULT);
        assert_eq!(others.len(), CONCURRENT_LOADS - CONCURRENT_LOADS_OF_VAULT);
        drop(slow);
        assert!(begin(0).is_some());
    }

    #[test]
    fn a_full_cache_drops_the_file_that_was_not_asked_for_the_longest() {
        let key = |number| CacheKey {
            label: String::new(),
            hash: B256::with_last_byte(number),
            encoding: Encoding::Plain,
        };
        let content = Bytes::from(vec![0; MAX_BYTES / 3]);
        let cache = SiteCache::new();
        for number in [1, 2, 2] {
            cache.insert(key(number), content.clone());
        }
        assert!(cache.get(&key(1)).is_some());
        cache.insert(key(3), content);
        assert_eq!([1, 2, 3].map(|number| cache.get(&key(number)).is_some()), [true, false, true]);
    }
}
