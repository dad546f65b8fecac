//! Adds up what became of the objects of a download, in memory that does not grow with the number of files.

use std::path::PathBuf;

use iono_client::{Error, Result};

use super::Transferred;
use super::archived::Archived;

/// Largest number of skipped objects that are named. The others are only counted.
const MAX_REASONS: usize = 1_000;
/// Largest number of failures that are named in the error.
const MAX_NAMED_FAILURES: usize = 10;

/// What became of an object that did not fail.
pub(super) enum Fetched {
    File {
        bytes: u64,
    },
    Folder,
    /// A folder that still needs its attributes.
    ArchivedFolder {
        path: PathBuf,
        archived: Archived,
    },
    Skipped {
        reason: String,
    },
}

#[derive(Default)]
pub(super) struct Tally {
    done: Transferred,
    skipped_without_reason: usize,
    failed: usize,
    last_failure: Option<Error>,
    /// The messages of the first failures before the last one.
    earlier_failures: Vec<String>,
    archived_folders: Vec<(PathBuf, Archived)>,
}

impl Tally {
    pub(super) fn add(&mut self, outcome: Result<Fetched>) {
        match outcome {
            Ok(Fetched::File { bytes }) => {
                self.done.objects += 1;
                self.done.bytes += bytes;
            }
            Ok(Fetched::Folder) => {}
            Ok(Fetched::ArchivedFolder { path, archived }) => self.archived_folders.push((path, archived)),
            Ok(Fetched::Skipped { reason }) if self.done.skipped.len() < MAX_REASONS => {
                self.done.skipped.push(reason)
            }
            Ok(Fetched::Skipped { .. }) => self.skipped_without_reason += 1,
            Err(failure) => {
                self.failed += 1;
                let earlier = self.last_failure.replace(failure).map(|earlier| earlier.message);
                self.earlier_failures.extend(earlier);
                self.earlier_failures.truncate(MAX_NAMED_FAILURES - 1);
            }
        }
    }

    pub(super) fn take_archived_folders(&mut self) -> Vec<(PathBuf, Archived)> {
        std::mem::take(&mut self.archived_folders)
    }

    pub(super) fn finish(mut self) -> Result<Transferred> {
        if let Some(last) = self.last_failure {
            let tried = self.done.objects + self.failed;
            self.earlier_failures.push(last.message.clone());
            self.earlier_failures.dedup();
            let reasons = self.earlier_failures.join("; ");
            let message = format!("{} of {tried} objects were not written; {reasons}", self.failed);
            return Err(Error { message, ..last });
        }
        if self.skipped_without_reason > 0 {
            self.done.skipped.push(format!("{} more", self.skipped_without_reason));
        }
        Ok(self.done)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_first_objects_that_are_left_out_are_named() {
        let mut tally = Tally::default();
        for number in 0..MAX_REASONS + 7 {
            tally.add(Ok(Fetched::Skipped { reason: number.to_string() }));
        }
        assert_eq!(tally.finish().unwrap().skipped[MAX_REASONS - 1..], ["999", "7 more"]);
    }
}
