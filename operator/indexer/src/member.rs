//! What the indexer knows of one holder of a vault.

use iono_storage_api::HolderHealth;
use iono_vault::{Endpoint, Prices};
use serde::{Deserialize, Serialize};

use crate::account::Account;
use crate::verdict::Verdict;

/// Points for a failed audit. One that passes takes a point away, so three failures within a day replace a holder.
const PENALTY: u8 = 24;
/// Cycles in a row in which it may overstate its traffic.
const MAX_MISMATCHES: u8 = 2;
/// With less room it counts as full.
const MIN_FREE_BYTES: u64 = 64 << 20;

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct Member {
    /// `None` until its provider has answered.
    pub(crate) endpoint: Option<Endpoint>,
    pub(crate) account: Account,
    /// What it asked for at first.
    pub(crate) asked: Option<Prices>,
    /// What it is paid; `None` until it has taken the vault.
    pub(crate) prices: Option<Prices>,
    pub(crate) bytes: u64,
    pub(crate) free: u64,
    pub(crate) traffic: Traffic,
    /// Since when it has left heartbeats or an audit unanswered, in unix seconds by the indexer's clock.
    pub(crate) unreachable_since: Option<u64>,
    pub(crate) is_silent: bool,
    /// An audit is due, and has not been answered yet.
    pub(crate) owes_audit: bool,
    pub(crate) has_closed_channel: bool,
    pub(crate) is_too_expensive: bool,
    pub(crate) is_surplus: bool,
    pub(crate) penalty: u8,
}

/// Counts of the bytes that a holder has sent.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct Traffic {
    /// Its last report.
    pub(crate) reported: u64,
    /// Its first report, and what receipts have shown since.
    pub(crate) proven: Option<u64>,
    /// Sessions that began before this unix time are not paid.
    pub(crate) paid_before: u64,
    pub(crate) mismatches: u8,
}

impl Member {
    pub(crate) fn health(&self) -> HolderHealth {
        if self.penalty > 2 * PENALTY || self.has_closed_channel || self.traffic.mismatches > MAX_MISMATCHES {
            HolderHealth::Failed
        } else if self.is_silent {
            HolderHealth::Silent
        } else if self.is_too_expensive || self.is_surplus {
            HolderHealth::Leaving
        } else if self.unreachable_since.is_some() || self.prices.is_none() {
            HolderHealth::Unreachable
        } else {
            HolderHealth::Healthy
        }
    }

    /// Notes an answer to a heartbeat, with the holder's free bytes.
    pub(crate) fn note_heartbeat(&mut self, free: u64) {
        // In whole 16 MiB, so that few heartbeats write.
        self.free = free >> 24 << 24;
        // Otherwise a holder without the data could keep its place by answering heartbeats alone.
        if !self.owes_audit {
            self.end_silence();
        }
    }

    /// An unanswered audit costs no points. It stays due, and its time counts like that of missed heartbeats.
    pub(crate) fn note_verdict(&mut self, verdict: Verdict, unix_now: u64, silence_seconds: u64) {
        match verdict {
            Verdict::Unanswered => return self.note_no_answer(unix_now, silence_seconds),
            Verdict::Passed => self.penalty = self.penalty.saturating_sub(1),
            Verdict::Failed => self.penalise(),
        }
        self.owes_audit = false;
        self.end_silence();
    }

    /// After `silence_seconds` without an answer, its copies no longer count.
    pub(crate) fn note_no_answer(&mut self, unix_now: u64, silence_seconds: u64) {
        let since = *self.unreachable_since.get_or_insert(unix_now);
        let is_silent = unix_now.saturating_sub(since) >= silence_seconds;
        // The owner pays for a repair, as after a failed audit. One that has never had the vault causes none.
        if is_silent && !self.is_silent && self.prices.is_some() {
            self.penalise();
        }
        self.is_silent = is_silent;
    }

    fn end_silence(&mut self) {
        self.unreachable_since = None;
        self.is_silent = false;
    }

    pub(crate) fn penalise(&mut self) {
        self.penalty = (self.penalty + PENALTY).min(4 * PENALTY);
    }

    pub(crate) fn is_unreachable_for(&self, seconds: u64) -> bool {
        self.unreachable_since.is_some_and(|since| iono_identity::unix_now().saturating_sub(since) >= seconds)
    }

    pub(crate) fn is_full(&self) -> bool {
        self.prices.is_some() && self.free < MIN_FREE_BYTES
    }
}

#[cfg(test)]
mod tests {
    use iono_vault::Price;

    use super::Verdict::{Failed, Passed, Unanswered};
    use super::*;

    const SILENCE_SECONDS: u64 = 60;

    /// A holder that has taken the vault, after audits with these verdicts, one a second.
    fn after(audits: &[(usize, Verdict)]) -> Member {
        let prices = Prices { storage: Price(1), traffic: Price(1) };
        let mut member = Member { prices: Some(prices), ..Member::default() };
        let verdicts = audits.iter().flat_map(|(count, verdict)| vec![*verdict; *count]);
        for (unix_now, verdict) in (0..).zip(verdicts) {
            member.owes_audit = true;
            member.note_verdict(verdict, unix_now, SILENCE_SECONDS);
        }
        member
    }

    #[test]
    fn passing_between_failed_audits_does_not_save_a_holder() {
        assert_eq!(after(&[(2, Failed), (1, Passed), (1, Failed)]).health(), HolderHealth::Failed);
        assert_eq!(after(&[(2, Failed), (24, Passed), (1, Failed)]).health(), HolderHealth::Healthy);
    }

    #[test]
    fn a_failed_holder_that_nobody_could_replace_counts_again_after_two_days() {
        assert_eq!(after(&[(100, Failed), (48, Passed)]).health(), HolderHealth::Healthy);
    }

    #[test]
    fn unanswered_audits_stay_due_and_count_from_the_first() {
        let member = after(&[(1, Passed), (10, Unanswered)]);
        assert_eq!(member.health(), HolderHealth::Unreachable);
        assert_eq!(member.unreachable_since, Some(1));
        assert!(member.owes_audit);
    }

    #[test]
    fn heartbeats_do_not_save_a_holder_that_leaves_its_audit_unanswered() {
        let mut member = after(&[(1, Unanswered)]);
        for unix_now in 1..=2 * SILENCE_SECONDS {
            member.note_heartbeat(0);
            member.note_verdict(Unanswered, unix_now, SILENCE_SECONDS);
        }
        assert_eq!(member.health(), HolderHealth::Silent);
        assert_eq!(member.penalty, PENALTY);
    }

    #[test]
    fn an_answer_leaves_nothing_of_unanswered_audits() {
        let member = after(&[(10, Unanswered), (1, Passed)]);
        assert_eq!(member.health(), HolderHealth::Healthy);
        assert_eq!(member.penalty, 0);
        assert!(!member.owes_audit);
    }
}
