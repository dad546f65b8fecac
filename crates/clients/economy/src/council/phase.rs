//! Where the council's election is at a given time. No I/O.

#[cfg(test)]
mod tests;

use iono_client::time::{format_span, format_timestamp};

/// The times of the latest election, in Unix seconds. `voting_from` and `ends_at` are zero if there has been none.
#[derive(Debug, Clone, Copy)]
pub(super) struct Schedule {
    pub(super) voting_from: u64,
    pub(super) ends_at: u64,
    pub(super) is_counted: bool,
    pub(super) next_election_at: u64,
}

/// What can be done in an election.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Phase {
    Nomination,
    Vote,
    Counting,
    /// No election runs, and the next cannot begin yet.
    Between,
    Due,
}

impl Phase {
    /// The value of [`Council::phase`](super::Council::phase).
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Nomination => "nomination",
            Self::Vote => "vote",
            Self::Counting => "counting",
            Self::Between => "none",
            Self::Due => "due",
        }
    }
}

impl Schedule {
    pub(super) fn phase(&self, now: u64) -> Phase {
        let has_been_held = self.ends_at != 0;
        if now < self.voting_from {
            Phase::Nomination
        } else if now < self.ends_at {
            Phase::Vote
        } else if has_been_held && !self.is_counted {
            Phase::Counting
        } else if now < self.next_election_at {
            Phase::Between
        } else {
            Phase::Due
        }
    }

    /// The phase in words.
    pub(super) fn describe(&self, now: u64) -> String {
        match self.phase(now) {
            Phase::Nomination => {
                format!("nominations and the pre-election end in {}", format_span(self.voting_from - now))
            }
            Phase::Vote => format!("the vote ends in {}", format_span(self.ends_at - now)),
            Phase::Counting => "the vote has ended; anyone can have it counted".to_owned(),
            Phase::Between => {
                format!("the next election can begin at {}", format_timestamp(self.next_election_at * 1_000))
            }
            Phase::Due => "anyone can open an election".to_owned(),
        }
    }
}
