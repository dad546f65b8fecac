//! Compares the writes that the runs of one call have sent to web APIs.

use std::collections::{BTreeMap, BTreeSet};

use iono_runner_api::OutboundWrite;
use serde::Serialize;

/// What all runs have written to one host with one method. Retries do not count.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Writes {
    /// The method and the host.
    pub target: String,
    /// The number of writes of each run.
    pub by_run: Vec<usize>,
    /// The number of different idempotency keys. A server that honours them applies so many writes.
    pub applied: usize,
    /// What may go wrong, and what to do about it.
    pub warning: Option<String>,
}

/// Compares the outbound writes of the runs, for each host and method.
pub(super) fn compare(runs: &[Vec<OutboundWrite>]) -> Vec<Writes> {
    let targets: BTreeSet<&str> = runs.iter().flatten().map(|write| write.target.as_str()).collect();
    targets.into_iter().map(|target| compare_at(target, runs)).collect()
}

fn compare_at(target: &str, runs: &[Vec<OutboundWrite>]) -> Writes {
    let mut by_run = Vec::new();
    let mut bodies_by_key: BTreeMap<_, BTreeSet<_>> = BTreeMap::new();
    let mut depends_on_order = false;
    for run in runs {
        let mut keys = BTreeSet::new();
        for write in run.iter().filter(|write| write.target == target) {
            keys.insert(write.key);
            bodies_by_key.entry(write.key).or_default().insert(write.body);
            depends_on_order |= write.depends_on_order;
        }
        by_run.push(keys.len());
    }

    let applied = bodies_by_key.len();
    let problem = if by_run.iter().any(|count| *count != applied) {
        Some(
            "the runs send different writes, and the server applies them all; \
             keep what differs out of the URL, or set an Idempotency-Key from IONO_CALL",
        )
    } else if bodies_by_key.values().any(|bodies| bodies.len() > 1) {
        Some(
            "the runs send different bodies with one key, so the server takes the first and may refuse the others; \
             make the body from the call's input",
        )
    } else if depends_on_order {
        Some(
            "only their order tells some writes to one URL apart; \
             if they change something and that order can vary, set an Idempotency-Key for each",
        )
    } else {
        None
    };
    let warning = problem.map(|problem| format!("{target}: {problem}"));
    Writes { target: target.to_owned(), by_run, applied, warning }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn write(key: u8, body: u8) -> OutboundWrite {
        let target = "POST shop.test".to_owned();
        OutboundWrite { target, key: [key; 32], body: Some([body; 32]), depends_on_order: false }
    }

    #[test]
    fn writes_that_differ_between_runs_are_found() {
        let second = || OutboundWrite { depends_on_order: true, ..write(2, 2) };
        for (runs, applied, expected) in [
            ([vec![write(1, 1)], vec![write(1, 1), write(1, 1)]], 1, None),
            ([vec![write(1, 1), write(2, 2)], vec![write(2, 2), write(1, 1)]], 2, None),
            ([vec![write(1, 1)], vec![write(2, 1)]], 2, Some("different writes")),
            ([vec![write(1, 1)], vec![]], 1, Some("different writes")),
            ([vec![write(1, 1)], vec![write(1, 2)]], 1, Some("different bodies")),
            ([vec![write(1, 1), second()], vec![write(1, 1), second()]], 2, Some("their order")),
        ] {
            let compared = compare(&runs).remove(0);
            assert_eq!(compared.applied, applied, "{compared:?}");
            match expected {
                Some(part) => assert!(compared.warning.as_ref().unwrap().contains(part), "{compared:?}"),
                None => assert_eq!(compared.warning, None),
            }
        }
    }
}
