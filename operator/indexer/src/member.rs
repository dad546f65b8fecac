//! What the indexer knows of one holder of a vault.

use iono_storage_api::HolderHealth;
use iono_vault::{Endpoint, Prices};
use serde::{Deserialize, Serialize};

use crate::account::Account;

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
    /// By the indexer's clock, in unix seconds.
    pub(crate) unreachable_since: Option<u64>,
    pub(crate) is_silent: bool,
    /// It did not answer when an audit was due.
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

    pub(crate) fn note_audit(&mut self, has_passed: bool) {
        self.penalty = if has_passed {
            self.penalty.saturating_sub(1)
        } else {
            (self.penalty + PENALTY).min(4 * PENALTY)
        };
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
    use super::*;

    #[test]
    fn passing_between_failed_audits_does_not_save_a_holder() {
        let after = |audits: &[(usize, bool)]| {
            let mut member = Member::default();
            audits
                .iter()
                .flat_map(|(count, has_passed)| vec![*has_passed; *count])
                .for_each(|has_passed| member.note_audit(has_passed));
            member.health() == HolderHealth::Failed
        };
        assert!(after(&[(2, false), (1, true), (1, false)]));
        assert!(!after(&[(2, false), (24, true), (1, false)]));
        assert!(
            !after(&[(100, false), (48, true)]),
            "one that nobody could replace counts again after two days"
        );
    }
}
