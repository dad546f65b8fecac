//! What has happened in a job: one JSON document a line, only appended to.
//!
//! A job's process can be killed at any moment, while its leases go on and are billed. A later process reads the
//! journal to learn which leases are open, how much of the budget is spent or reserved, and which tasks are done.

use std::collections::BTreeMap;
use std::fs::File;
use std::os::unix::fs::{FileExt as _, OpenOptionsExt as _};
use std::path::Path;
use std::{fmt, io};

use iono_client::whole_price::Valuation;
use iono_client::{Error, U256};
use iono_primitives::ProviderId;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::task_range::JOIN_TASK;

/// The provider of an order that has no match.
pub(crate) const NO_PROVIDER: ProviderId = ProviderId(0);

/// One of a job's orders, and its lease.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Rental {
    /// Counts the job's orders from 0.
    pub(crate) index: usize,
    /// The number of order and lease, once it is known.
    pub(crate) order: Option<u64>,
    /// [`NO_PROVIDER`] before the match.
    pub(crate) provider: ProviderId,
    /// The time that was ordered.
    pub(crate) seconds: u32,
    /// While the rental is open, the most that it can cost with fees; afterwards, what it has cost.
    pub(crate) cost: U256,
    /// The end of the paid time in Unix seconds, as this job has last seen it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) paid_until: Option<u64>,
    /// Up to when its provider may renew the lease, in Unix seconds. The cost then includes those renewals.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) renews_until: Option<u64>,
    /// Whether the lease runs and has the inputs.
    pub(crate) is_ready: bool,
    pub(crate) is_closed: bool,
    /// Whether the chain did not tell the cost at the close, so that it is only the most that the lease can have cost.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_estimated: bool,
}

/// A run of a task on a lease.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Attempt {
    /// Counts the job's attempts from 0, and names the attempt's folder in the container.
    pub(crate) run: u64,
    pub(crate) task: u32,
    /// Whether it repeats a finished task for comparison.
    pub(crate) is_check: bool,
}

/// How an attempt of a task ended.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TaskResult {
    /// The task's number; without an array 0, or the rank of a spread job's node.
    pub task: u32,
    /// The provider that ran the attempt.
    pub provider: u32,
    /// The exit code of the command, if it has ended; 124 after its time limit.
    pub exit_code: Option<u8>,
    /// Why it failed, if its code does not tell.
    pub error: Option<String>,
    /// SHA-256 of its outputs and its standard output, if it is verified.
    pub digest: Option<String>,
    /// Whether it has the output that ends the job.
    pub has_result: bool,
}

impl TaskResult {
    pub(crate) fn provider_id(&self) -> ProviderId {
        ProviderId(self.provider)
    }

    /// Whether the command ended with 0, and its outputs are here.
    pub fn is_success(&self) -> bool {
        self.exit_code == Some(0) && self.error.is_none()
    }

    /// Whether two attempts of a task have the same exit code, outputs and standard output.
    pub(crate) fn agrees_with(&self, other: &Self) -> bool {
        self.exit_code == other.exit_code && self.digest == other.digest
    }
}

impl fmt::Display for TaskResult {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.task {
            JOIN_TASK => write!(f, "the join at provider {}: ", self.provider)?,
            task => write!(f, "task {task} at provider {}: ", self.provider)?,
        }
        match &self.error {
            Some(error) => f.write_str(error),
            None => write!(f, "exit code {}", self.exit_code.unwrap_or_default()),
        }
    }
}

/// A line of the journal.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Entry {
    /// A new rental, or the new state of the one with its index.
    Rental(Rental),
    Started {
        rental: usize,
        attempt: Attempt,
    },
    Finished {
        rental: usize,
        is_check: bool,
        result: TaskResult,
    },
}

/// What all entries say together.
#[derive(Debug, Default)]
pub(crate) struct State {
    pub(crate) rentals: BTreeMap<usize, Rental>,
    /// The attempts that have started and not finished, by the index of their rental.
    pub(crate) running: BTreeMap<usize, Attempt>,
    /// The latest result of each task, without its checks.
    pub(crate) results: BTreeMap<u32, TaskResult>,
    /// The result of each check that has an exit code, by task.
    pub(crate) checks: BTreeMap<u32, TaskResult>,
    pub(crate) next_run: u64,
    /// Why the latest run has ended early. It is not from the entries: see [`crate::last_error`].
    pub(crate) last_error: Option<Error>,
    /// The gas of all leases. It is not from the entries either: see [`crate::gas_note`].
    pub(crate) gas_note: Option<Valuation>,
}

impl State {
    /// The state of a journal, and the length of its whole lines. A kill may have cut the last one.
    pub(crate) fn read(path: &Path) -> io::Result<(Self, u64)> {
        let bytes = std::fs::read(path)?;
        let mut state = Self::default();
        let length = bytes.iter().rposition(|byte| *byte == b'\n').map_or(0, |end| end + 1);
        for entry in serde_json::Deserializer::from_slice(&bytes[..length]).into_iter() {
            state.apply(entry?);
        }
        Ok((state, length as u64))
    }

    fn apply(&mut self, entry: Entry) {
        match entry {
            Entry::Rental(rental) => {
                if rental.is_closed {
                    self.running.remove(&rental.index);
                }
                self.rentals.insert(rental.index, rental);
            }
            Entry::Started { rental, attempt } => {
                self.next_run = attempt.run + 1;
                self.running.insert(rental, attempt);
            }
            Entry::Finished { rental, is_check, result } => {
                self.running.remove(&rental);
                if !is_check {
                    self.results.insert(result.task, result);
                } else if result.exit_code.is_some() {
                    self.checks.insert(result.task, result);
                }
            }
        }
    }

    /// What is spent or reserved.
    pub(crate) fn cost(&self) -> U256 {
        self.rentals.values().map(|rental| rental.cost).sum()
    }

    pub(crate) fn open_rentals(&self) -> impl Iterator<Item = &Rental> {
        self.rentals.values().filter(|rental| !rental.is_closed)
    }

    pub(crate) fn has_open_rentals(&self) -> bool {
        self.open_rentals().next().is_some()
    }

    /// The rental with this index, unless it is closed.
    pub(crate) fn open_rental(&self, index: usize) -> Option<&Rental> {
        self.rentals.get(&index).filter(|rental| !rental.is_closed)
    }

    /// Whether each check has the result that its task had.
    pub(crate) fn all_checks_agree(&self) -> bool {
        self.checks
            .iter()
            .all(|(task, check)| self.results.get(task).is_some_and(|first| first.agrees_with(check)))
    }
}

/// The open journal of a job.
pub(crate) struct Journal {
    file: File,
    /// The bytes of the whole lines, after which the next entry is written.
    length: u64,
    pub(crate) state: State,
}

impl Journal {
    pub(crate) fn open(path: &Path) -> io::Result<Self> {
        let file = File::options()
            .write(true)
            .create(true)
            .truncate(false)
            .mode(iono_files::OWNER_ONLY)
            .open(path)?;
        let (state, length) = State::read(path)?;
        file.set_len(length)?;
        Ok(Self { file, length, state })
    }

    /// Entries about money are on the disk when this returns. The loss of another one repeats a task.
    pub(crate) fn append(&mut self, entry: Entry) -> io::Result<()> {
        let mut line = serde_json::to_vec(&entry)?;
        line.push(b'\n');
        // After a failure the next entry overwrites what was written.
        self.file.write_all_at(&line, self.length)?;
        self.length += line.len() as u64;
        let is_about_money = matches!(entry, Entry::Rental(_));
        self.state.apply(entry);
        if is_about_money { self.file.sync_data() } else { Ok(()) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_journal_that_is_cut_at_any_byte_opens_and_goes_on() {
        let whole = include_bytes!("../tests/job-1/journal.jsonl");
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("journal");
        for cut in (0..whole.len()).step_by(7) {
            std::fs::write(&path, &whole[..cut]).unwrap();
            let mut journal = Journal::open(&path).unwrap();
            let before = journal.state.cost();
            journal
                .append(Entry::Rental(Rental { index: 9, cost: U256::from(5), ..Rental::default() }))
                .unwrap();
            assert_eq!(State::read(&path).unwrap().0.cost(), before + U256::from(5));
        }
    }
}
