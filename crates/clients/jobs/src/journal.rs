//! What has happened in a job: one JSON document a line, only appended to.

use std::collections::BTreeMap;
use std::fmt;
use std::fs::File;
use std::io::{self, Write as _};
use std::os::unix::fs::{FileExt as _, OpenOptionsExt as _};
use std::path::Path;

use iono_client::U256;
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::task_range::JOIN_TASK;

/// One of a job's orders, and its lease.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Rental {
    /// Counts the job's orders from 0.
    pub(crate) index: usize,
    /// The number of order and lease, once it is known.
    pub(crate) order: Option<u64>,
    /// 0 before the match.
    pub(crate) provider: u32,
    /// The time that was ordered.
    pub(crate) seconds: u32,
    /// With fees: until it is closed the most that it can cost, then what it did.
    pub(crate) cost: U256,
    /// Whether it has the inputs.
    pub(crate) is_ready: bool,
    pub(crate) is_closed: bool,
}

/// A run of a task on a lease.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Attempt {
    /// Unique within the job.
    pub(crate) run: u64,
    pub(crate) task: u32,
    /// Whether it repeats a finished task for comparison.
    pub(crate) is_check: bool,
}

/// How an attempt of a task ended.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct TaskResult {
    /// The task's number; without an array 0, or the rank of a spread job's node.
    pub task: u32,
    /// Who ran it.
    pub provider: u32,
    /// Of the command, if it has ended; 124 after its time limit.
    pub exit_code: Option<u8>,
    /// Why it failed, if its code does not tell.
    pub error: Option<String>,
    /// SHA-256 of its outputs and its standard output, if it is verified.
    pub digest: Option<String>,
    /// Whether it has the output that ends the job.
    pub has_result: bool,
}

impl TaskResult {
    /// Whether the command ended with 0, and its outputs are here.
    pub fn is_success(&self) -> bool {
        self.exit_code == Some(0) && self.error.is_none()
    }

    pub(crate) fn agrees_with(&self, other: &Self) -> bool {
        (self.exit_code, &self.digest) == (other.exit_code, &other.digest)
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

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Entry {
    /// Replaces the one with its index.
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

/// The sum of the entries.
#[derive(Debug, Default)]
pub(crate) struct State {
    pub(crate) rentals: BTreeMap<usize, Rental>,
    /// By rental.
    pub(crate) running: BTreeMap<usize, Attempt>,
    /// The latest of each task.
    pub(crate) results: BTreeMap<u32, TaskResult>,
    /// Those of the repetitions that came to an end.
    pub(crate) checks: BTreeMap<u32, TaskResult>,
    pub(crate) next_run: u64,
}

impl State {
    /// The state of a journal, and the length of its whole lines. A kill may have cut the last one.
    pub(crate) fn read(path: &Path) -> io::Result<(Self, u64)> {
        let (bytes, mut state) = (std::fs::read(path)?, Self::default());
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
}

/// The open journal of a job.
pub(crate) struct Journal {
    file: File,
    length: u64,
    pub(crate) state: State,
}

impl Journal {
    pub(crate) fn open(path: &Path) -> io::Result<Self> {
        let file = File::options().write(true).create(true).truncate(false).mode(0o600).open(path)?;
        let (state, length) = State::read(path)?;
        file.set_len(length)?;
        Ok(Self { file, length, state })
    }

    /// Entries about money are on the disk when this returns. The loss of another one repeats a task.
    pub(crate) fn append(&mut self, entry: Entry) -> io::Result<()> {
        let mut line = serde_json::to_vec(&entry)?;
        line.write_all(b"\n")?;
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
        let (whole, dir) = (include_bytes!("../tests/job-1/journal.jsonl"), tempfile::tempdir().unwrap());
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
