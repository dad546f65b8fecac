//! When a holder is audited, and what its answers are worth. No I/O.
//!
//! Each audit round makes every holder owe an audit. One that gets no answer stays open, and the following rounds repeat
//! it with the same questions. A late answer can pass, so it saves the holder's health. It earns no rent.

use std::time::Instant;

use iono_storage_api::Refusal;
use iono_vault::Head;

use super::questions::Questions;
use crate::member::Member;
use crate::verdict::Verdict;

/// A slow attempt holds up the whole round. So a holder that no longer counts is left alone for this many times as long
/// as its last attempt took.
const PAUSE_FACTOR: u32 = 10;

/// An audit that a holder has left unanswered.
#[derive(Debug, Clone, Copy)]
pub(super) struct OpenAudit {
    pub(super) questions: Questions,
    pause_ends_at: Instant,
}

impl OpenAudit {
    pub(super) fn after_attempt(questions: Questions, began_at: Instant, ended_at: Instant) -> Self {
        let pause = (ended_at - began_at) * PAUSE_FACTOR;
        Self { questions, pause_ends_at: ended_at + pause }
    }
}

/// Whether a holder that has answered this round's heartbeat is audited now.
pub(super) fn is_audit_due(
    member: &Member,
    open_audit: Option<&OpenAudit>,
    is_audit_round: bool,
    now: Instant,
) -> bool {
    if !member.owes_audit {
        return false;
    }
    let is_pausing = open_audit.is_some_and(|audit| now < audit.pause_ends_at);
    is_audit_round || member.health().counts() || !is_pausing
}

/// What came of giving a holder the commits that it lacks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Push {
    /// The holder has the whole journal, or lacked nothing.
    Taken,
    /// It did not take the commits, and says that the vault is unpaid. Whether it is right shows when it is paid.
    Excused,
    Unanswered,
    Refused,
}

impl Push {
    pub(super) fn of_answer<T>(answer: &Result<T, Refusal>, calls_vault_unpaid: bool) -> Self {
        match Verdict::of_answer(answer) {
            Verdict::Passed => Self::Taken,
            _ if calls_vault_unpaid => Self::Excused,
            Verdict::Unanswered => Self::Unanswered,
            Verdict::Failed => Self::Refused,
        }
    }

    /// The end of the journal that the holder is asked about. Only a refusal excuses a short journal: a holder that does
    /// not answer is asked about all of it.
    pub(super) fn head_to_audit(self, indexers_head: Head, holders_head: Head) -> Head {
        let has_refused = matches!(self, Self::Excused | Self::Refused);
        if has_refused && holders_head.number <= indexers_head.number { holders_head } else { indexers_head }
    }

    fn verdict(self) -> Verdict {
        match self {
            Self::Taken | Self::Excused => Verdict::Passed,
            Self::Unanswered => Verdict::Unanswered,
            Self::Refused => Verdict::Failed,
        }
    }
}

/// What a round has found of a holder that answered its heartbeat.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Visit {
    pub(crate) provider: u32,
    /// The result of its audit, or `None` if none was due.
    pub(crate) verdict: Option<Verdict>,
    /// It has proven its data on questions that it did not know before. Rent is counted only in audit rounds, so in
    /// other rounds this has no effect.
    pub(crate) earns_rent: bool,
    /// It has all commits of the indexer's journal.
    pub(crate) has_journal: bool,
}

impl Visit {
    pub(super) fn without_audit(provider: u32, push: Push) -> Self {
        Self { provider, verdict: None, earns_rent: false, has_journal: push == Push::Taken }
    }

    /// `repeated` is the open audit whose questions were asked again, if there was one.
    pub(super) fn after_audit(
        provider: u32,
        push: Push,
        proofs: Verdict,
        repeated: Option<&OpenAudit>,
    ) -> Self {
        let worse_verdict = proofs.max(push.verdict());
        Self {
            provider,
            verdict: Some(worse_verdict),
            // A holder has had time to fetch the answers to repeated questions from elsewhere.
            earns_rent: proofs == Verdict::Passed && repeated.is_none(),
            has_journal: push == Push::Taken,
        }
    }

    /// Whether the holder was audited and has answered, rightly or wrongly.
    pub(crate) fn has_answered_audit(&self) -> bool {
        matches!(self.verdict, Some(Verdict::Passed | Verdict::Failed))
    }
}

/// Whether every visited holder was audited without an answer. The fault is then likely the indexer's own.
pub(super) fn are_all_unanswered(visits: &[Visit]) -> bool {
    visits.iter().all(|visit| visit.verdict == Some(Verdict::Unanswered))
}

#[cfg(test)]
mod tests;
