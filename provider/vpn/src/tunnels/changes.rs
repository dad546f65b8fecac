//! Compares what a server or the kernel has with what it should have.

use std::collections::BTreeMap;

/// The entries of `these` that `others` does not have with the same value.
pub(super) fn missing<'a, K: Ord, V: PartialEq>(
    these: &'a BTreeMap<K, V>,
    others: &'a BTreeMap<K, V>,
) -> impl Iterator<Item = (&'a K, &'a V)> {
    these.iter().filter(|(key, value)| others.get(key) != Some(value))
}
