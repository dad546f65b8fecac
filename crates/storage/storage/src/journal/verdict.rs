//! Decides whether the holders' journals can be trusted.

use iono_vault::{Descriptor, Head};

/// So many holders can have acknowledged a write, so a journal that they share must not be passed over.
const SMALLEST_WRITE_QUORUM: usize = *Descriptor::REPLICAS.start() as usize;

/// How well a journal is backed. More holders count first, and then more commits.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Support {
    holders: usize,
    commits: u64,
}

/// The support for the journal that ends at `head`, among the heads that holders have announced.
pub(super) fn support(head: Head, announced: &[Head]) -> Support {
    let holders = announced.iter().filter(|other| **other == head).count();
    Support { holders, commits: head.number }
}

/// How the holders' journals compare with this machine's.
#[derive(Debug)]
pub(super) struct Comparison {
    /// The number of holders that announced a journal.
    pub(super) answered: usize,
    /// The number of commits at each holder whose journal is the local one, or its beginning.
    pub(super) agreeing_lengths: Vec<u64>,
    /// The number of holders that have another journal.
    pub(super) conflicting: usize,
    /// The number of commits that the index had before the holders were asked.
    pub(super) local_length: u64,
    /// Whether the index now has the commit that this machine's history remembers.
    pub(super) has_seen_commit: bool,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    Accepted,
    /// Too many holders have another journal to tell which is right.
    Forked,
    /// The holders lack commits that this machine has seen.
    RolledBack,
}

impl Comparison {
    pub(super) fn verdict(&self) -> Verdict {
        if self.conflicting > self.agreeing_lengths.len() || self.conflicting >= SMALLEST_WRITE_QUORUM {
            return Verdict::Forked;
        }
        // Silence proves no rollback.
        if self.answered == 0 {
            return Verdict::Accepted;
        }
        let longest = self.agreeing_lengths.iter().copied().max().unwrap_or(0);
        if longest < self.local_length || !self.has_seen_commit {
            return Verdict::RolledBack;
        }
        Verdict::Accepted
    }
}

#[cfg(test)]
mod tests;
