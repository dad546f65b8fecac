//! The tasks that wait, grouped by the providers that should not get them.

use std::collections::{BTreeMap, VecDeque};

use iono_primitives::ProviderId;

/// A task that waits.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct Item {
    pub(crate) task: u32,
    /// Whether it repeats a finished task for comparison.
    pub(crate) is_check: bool,
}

impl Item {
    pub(crate) fn task(task: u32) -> Self {
        Self { task, is_check: false }
    }

    pub(crate) fn check(task: u32) -> Self {
        Self { task, is_check: true }
    }
}

/// The waiting tasks that avoid the same providers. A first attempt avoids none, a retry those where the task has
/// failed, and a check the one whose result it repeats.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct WaitingTasks {
    /// The providers that these tasks avoid, in ascending order.
    pub(crate) avoided: Vec<ProviderId>,
    pub(crate) count: usize,
}

impl WaitingTasks {
    pub(crate) fn avoids_providers(&self) -> bool {
        !self.avoided.is_empty()
    }
}

/// The waiting tasks by the providers that they avoid. No group is empty.
#[derive(Debug, Default)]
pub(crate) struct Queue(BTreeMap<Vec<ProviderId>, VecDeque<Item>>);

impl Queue {
    pub(crate) fn push(&mut self, item: Item, mut avoided: Vec<ProviderId>) {
        avoided.sort_unstable();
        avoided.dedup();
        self.0.entry(avoided).or_default().push_back(item);
    }

    pub(crate) fn append(&mut self, other: Self) {
        for (avoided, items) in other.0 {
            self.0.entry(avoided).or_default().extend(items);
        }
    }

    /// Takes a task for this provider. Those that avoid others come first, since fewer leases can take them.
    pub(crate) fn take(&mut self, provider: ProviderId) -> Option<Item> {
        let avoided = self.0.keys().rfind(|avoided| !avoided.contains(&provider))?.clone();
        let items = self.0.get_mut(&avoided)?;
        let item = items.pop_front();
        if items.is_empty() {
            self.0.remove(&avoided);
        }
        item
    }

    /// All groups, starting with the tasks that avoid nobody.
    pub(crate) fn waiting(&self) -> Vec<WaitingTasks> {
        self.0
            .iter()
            .map(|(avoided, items)| WaitingTasks { avoided: avoided.clone(), count: items.len() })
            .collect()
    }

    /// Lets any provider have the tasks of a group, but drops its checks: they would prove nothing.
    pub(crate) fn retry_anywhere_and_drop_checks(&mut self, avoided: &[ProviderId]) {
        for item in self.0.remove(avoided).unwrap_or_default() {
            if !item.is_check {
                self.push(item, Vec::new());
            }
        }
    }

    pub(crate) fn items(&self) -> impl Iterator<Item = &Item> {
        self.0.values().flatten()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tasks_go_elsewhere_and_checks_nowhere_else() {
        let [first, second, third] = [1, 2, 3].map(ProviderId);
        let mut queue = Queue::default();
        queue.push(Item::task(0), vec![]);
        queue.push(Item::task(1), vec![second, first, second]);
        queue.push(Item::task(2), vec![first, second]);
        queue.push(Item::check(3), vec![first, second]);
        assert_eq!(queue.take(third), Some(Item::task(1)));
        assert_eq!([queue.take(first), queue.take(first)], [Some(Item::task(0)), None]);
        queue.retry_anywhere_and_drop_checks(&[first, second]);
        assert_eq!([queue.take(first), queue.take(third)], [Some(Item::task(2)), None]);
        assert!(queue.is_empty());
    }
}
