//! The tasks that wait, grouped by the providers that should not get them.

use std::collections::{BTreeMap, VecDeque};

/// A task that waits.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Item {
    pub(crate) task: u32,
    /// Whether it repeats a finished task for comparison.
    pub(crate) is_check: bool,
}

/// No group is empty.
#[derive(Debug, Default)]
pub(crate) struct Queue(BTreeMap<Vec<u32>, VecDeque<Item>>);

impl Queue {
    pub(crate) fn push(&mut self, item: Item, mut avoided: Vec<u32>) {
        avoided.sort_unstable();
        avoided.dedup();
        self.0.entry(avoided).or_default().push_back(item);
    }

    /// A task for this provider. Those that avoid others come first, since fewer leases can take them.
    pub(crate) fn take(&mut self, provider: u32) -> Option<Item> {
        let avoided = self.0.keys().rfind(|avoided| !avoided.contains(&provider))?.clone();
        let items = self.0.get_mut(&avoided)?;
        let item = items.pop_front();
        if items.is_empty() {
            self.0.remove(&avoided);
        }
        item
    }

    /// The avoided providers of each group, with the number of its tasks.
    pub(crate) fn groups(&self) -> Vec<(Vec<u32>, usize)> {
        self.0.iter().map(|(avoided, items)| (avoided.clone(), items.len())).collect()
    }

    /// Lets any provider have the tasks of a group, but drops its checks: they would prove nothing.
    pub(crate) fn allow_any(&mut self, avoided: &[u32]) {
        for item in self.0.remove(avoided).into_iter().flatten().filter(|item| !item.is_check) {
            self.push(item, Vec::new());
        }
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
        let (mut queue, item) = (Queue::default(), |task, is_check| Item { task, is_check });
        queue.push(item(0, false), vec![]);
        queue.push(item(1, false), vec![2, 1, 2]);
        queue.push(item(2, false), vec![1, 2]);
        queue.push(item(3, true), vec![1, 2]);
        assert_eq!(queue.take(3), Some(item(1, false)));
        assert_eq!([queue.take(1), queue.take(1)], [Some(item(0, false)), None]);
        queue.allow_any(&[1, 2]);
        assert_eq!([queue.take(1), queue.take(3)], [Some(item(2, false)), None]);
        assert!(queue.is_empty());
    }
}
