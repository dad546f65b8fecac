//! Decides how long a commit waits for further writes. No I/O.
//!
//! A commit takes a dozen requests and several syncs at each holder, however few writes it has. A client with sixteen
//! uploads at a time sends the next ones as soon as it has its answers. A commit that began at once would miss them, so
//! the uploads would split into two groups that take turns, and need twice as many commits.

use std::time::Duration;

use tokio::time::Instant;

/// The most that a write is delayed, in case the expected ones never come.
const MAX_DELAY: Duration = Duration::from_millis(25);

/// What a commit has left behind.
pub(super) struct EndedCommit {
    pub(super) took: Duration,
    /// Its writes that had no slices of their own. The sender of a larger object is not back soon enough.
    pub(super) small_writes: usize,
    /// The writes that have arrived meanwhile.
    pub(super) waiting_writes: usize,
}

/// What the next commit waits for.
#[derive(Clone, Copy)]
pub(super) struct Gathering {
    expected_writes: usize,
    pub(super) deadline: Instant,
}

impl Gathering {
    /// A wait that is longer than a commit would cost more than the commit that it saves.
    pub(super) fn after(commit: &EndedCommit, now: Instant) -> Self {
        let expected_writes = commit.small_writes + commit.waiting_writes;
        Self { expected_writes, deadline: now + commit.took.min(MAX_DELAY) }
    }

    pub(super) fn is_over(self, waiting_writes: usize, now: Instant) -> bool {
        waiting_writes >= self.expected_writes || now >= self.deadline
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_commit_waits_briefly_for_the_senders_of_small_writes() {
        // The milliseconds of the last commit, its small writes, and those that it left waiting; then the writes that
        // wait some milliseconds later.
        let cases = [
            ("a lone writer never waits", (10, 1, 0), (1, 0), true),
            ("large objects never wait", (10, 0, 3), (3, 0), true),
            ("some senders are not back", (10, 8, 8), (15, 9), false),
            ("all are back", (10, 8, 8), (16, 1), true),
            ("it has waited as long as a commit takes", (10, 8, 8), (8, 10), true),
            ("a slow commit does not prolong the wait", (900, 8, 8), (8, 25), true),
        ];
        let end = Instant::now();
        for (case, (millis, small_writes, waiting_writes), (writes, later_millis), is_over) in cases {
            let commit = EndedCommit { took: Duration::from_millis(millis), small_writes, waiting_writes };
            let now = end + Duration::from_millis(later_millis);
            assert_eq!(Gathering::after(&commit, end).is_over(writes, now), is_over, "{case}");
        }
    }
}
