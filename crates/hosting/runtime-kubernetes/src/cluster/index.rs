//! An index of objects of one kind by lease, so that reading one lease does not scan all objects.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::fmt;
use std::sync::Arc;

use iono_primitives::LeaseId;
use kube::runtime::watcher::Event;
use kube::{Resource, ResourceExt};
use parking_lot::{Mutex, RwLock};

use crate::names::lease_of;

/// Objects of a lease by namespace and name.
type ObjectsByName<K> = BTreeMap<(Option<String>, String), Arc<K>>;
type ByLease<K> = HashMap<LeaseId, ObjectsByName<K>>;

/// The objects that a watch has delivered, without those that belong to no lease.
pub(crate) struct LeaseIndex<K> {
    current: RwLock<ByLease<K>>,
    /// Objects delivered so far by a restarted watch; they replace `current` when the list is complete.
    relisted: Mutex<ByLease<K>>,
}

impl<K> Default for LeaseIndex<K> {
    fn default() -> Self {
        Self { current: RwLock::default(), relisted: Mutex::default() }
    }
}

impl<K> fmt::Debug for LeaseIndex<K> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("LeaseIndex").finish_non_exhaustive()
    }
}

impl<K: Resource<DynamicType = ()> + Clone> LeaseIndex<K> {
    /// Applies an event and returns the leases that changed.
    pub(crate) fn apply(&self, event: &Event<K>) -> HashSet<LeaseId> {
        let mut current = self.current.write();
        let mut relisted = self.relisted.lock();
        match event {
            Event::Init => relisted.clear(),
            Event::InitApply(object) => drop(insert(&mut relisted, object)),
            Event::InitDone => {
                let old = std::mem::replace(&mut *current, std::mem::take(&mut *relisted));
                return old.keys().chain(current.keys()).copied().collect();
            }
            Event::Apply(object) => return insert(&mut current, object).into_iter().collect(),
            Event::Delete(object) => {
                let Some(lease) = lease_of(object.meta()) else { return HashSet::new() };
                if let Some(all) = current.get_mut(&lease) {
                    all.remove(&(object.namespace(), object.name_any()));
                    if all.is_empty() {
                        current.remove(&lease);
                    }
                }
                return HashSet::from([lease]);
            }
        }
        HashSet::new()
    }

    /// Objects of a lease, ordered by namespace and name.
    pub(crate) fn of_lease(&self, lease: LeaseId) -> Vec<Arc<K>> {
        let current = self.current.read();
        current.get(&lease).into_iter().flat_map(BTreeMap::values).cloned().collect()
    }

    pub(crate) fn all(&self) -> Vec<Arc<K>> {
        let current = self.current.read();
        current.values().flat_map(BTreeMap::values).cloned().collect()
    }

    /// The cached version of an object.
    pub(crate) fn get(&self, object: &K) -> Option<Arc<K>> {
        let current = self.current.read();
        current.get(&lease_of(object.meta())?)?.get(&(object.namespace(), object.name_any())).cloned()
    }
}

fn insert<K: Resource<DynamicType = ()> + Clone>(all: &mut ByLease<K>, object: &K) -> Option<LeaseId> {
    let lease = lease_of(object.meta())?;
    let name = (object.namespace(), object.name_any());
    all.entry(lease).or_default().insert(name, Arc::new(object.clone()));
    Some(lease)
}

#[cfg(test)]
mod tests {
    use k8s_openapi::api::core::v1::Pod;
    use serde_json::json;

    use super::*;
    use crate::names::key;

    fn pod(lease: u64, name: &str) -> Pod {
        let labels = json!({key("lease"): lease.to_string()});
        serde_json::from_value(json!({"metadata": {"name": name, "namespace": "n", "labels": labels}}))
            .unwrap()
    }

    fn names(index: &LeaseIndex<Pod>, lease: u64) -> Vec<String> {
        index.of_lease(LeaseId(lease)).iter().map(|pod| pod.name_any()).collect()
    }

    #[test]
    fn objects_are_indexed_by_lease_and_replaced_after_a_relist() {
        let index = LeaseIndex::default();
        assert_eq!(index.apply(&Event::Apply(pod(1, "a"))), HashSet::from([LeaseId(1)]));
        index.apply(&Event::Apply(pod(1, "b")));
        index.apply(&Event::Apply(pod(2, "a")));
        let stray: Pod = serde_json::from_value(json!({"metadata": {"name": "stray"}})).unwrap();
        assert!(index.apply(&Event::Apply(stray)).is_empty());
        assert_eq!((names(&index, 1), names(&index, 2)), (vec!["a".into(), "b".into()], vec!["a".into()]));
        assert_eq!(index.apply(&Event::Delete(pod(1, "a"))), HashSet::from([LeaseId(1)]));
        assert_eq!((names(&index, 1), index.all().len()), (vec!["b".to_owned()], 2));
        assert!(index.get(&pod(1, "b")).is_some() && index.get(&pod(1, "a")).is_none());
        // The old objects stay until the new list is complete.
        index.apply(&Event::Init);
        index.apply(&Event::InitApply(pod(3, "c")));
        assert_eq!((index.all().len(), names(&index, 3).len()), (2, 0));
        let changed = index.apply(&Event::InitDone);
        assert_eq!(changed, HashSet::from([LeaseId(1), LeaseId(2), LeaseId(3)]));
        assert_eq!((index.all().len(), names(&index, 3)), (1, vec!["c".to_owned()]));
    }
}
