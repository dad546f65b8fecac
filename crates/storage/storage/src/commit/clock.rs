//! The time of a commit. Holders must not be able to change it, so it is taken from the signed changes: it is the
//! newest time among the objects that the commit writes.

use iono_vault::{Change, Object, ObjectName};

/// The name of the hidden object that a commit writes only to record its time, if none of its other objects has that
/// time.
pub(crate) fn name() -> ObjectName {
    ObjectName::internal("clock")
}

/// The unix time at which these changes were made. It is `None` for a removal by a program of 0.3.0, which notes no time.
pub(crate) fn time_of(changes: &[Change]) -> Option<u64> {
    let times = changes.iter().filter_map(|change| match change {
        Change::Put(_, object) => Some(object.modified),
        Change::Delete(_) | Change::DeletePrefix(_) | Change::Move(_) => None,
    });
    times.max()
}

/// The further change that makes a commit tell its time, unless its own changes do.
pub(crate) fn change(changes: &[Change], now: u64) -> Option<Change> {
    let is_needed = !changes.is_empty() && time_of(changes).is_none_or(|time| time < now);
    is_needed.then(|| Change::Put(name(), Object::empty(now)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_commit_gets_a_record_only_if_it_would_not_tell_its_time() {
        let name = ObjectName::new("bucket", "a").unwrap();
        let put = |modified| Change::Put(name.clone(), Object::empty(modified));
        for (mut changes, expected_count, expected_time) in [
            (vec![Change::Delete(name.clone())], 2, Some(100)),
            (vec![put(7)], 2, Some(100)),
            (vec![put(7), put(100)], 2, Some(100)),
            (Vec::new(), 0, None),
        ] {
            changes.extend(change(&changes, 100));
            assert_eq!(changes.len(), expected_count);
            assert_eq!(time_of(&changes), expected_time);
        }
    }
}
