//! What the indexer knows of one holder of a vault, and the rules for that holder's health.
//!
//! Its health decides whether a holder *counts*, which means that its copies are relied on. The copies of one that does
//! not count are made anew at other holders. A short outage must not cause that, so a holder that misses an answer is
//! only *unreachable*, and still counts until it has been away for long enough to be *silent*. Wrong answers are
//! treated apart from missing ones: they give penalty points, and too many make the holder *failed*.

use std::collections::BTreeMap;
use std::time::Duration;

use alloy_primitives::B256;
use iono_primitives::ProviderId;
use iono_records::{FundState, PreciseAmount};
use iono_storage_messages::HolderHealth;
use iono_time::{Timestamp, days};
use iono_vault::{Endpoint, FormatError, Prices, decode, encode};
use serde::{Deserialize, Serialize};

use super::audit_result::AuditResult;
use super::questions::OpenAudit;
use crate::money::earnings::Account;

/// Shortest absence after which a holder is replaced.
pub const REPLACE_AFTER: Duration = days(3);
/// A holder is steady when it has not been silent for this time.
const STEADY_AFTER: Duration = days(7);
/// Largest number of audits that one inventory takes. Repairs wait for an inventory, so a holder must not be able to
/// draw it out. Each audit lists for five minutes.
const MAX_INVENTORY_AUDITS: u8 = 12;
/// Most free bytes that count for a holder. It gains nothing by stating more.
pub(super) const MAX_COUNTED_FREE_BYTES: u64 = 10 << 40;
/// Penalty points for a failed audit. An audit that passes takes one point away.
const PENALTY: u8 = 24;
/// Most penalty points of a holder that has not failed. With hourly audits, three failures within a day exceed this.
const TOLERATED_PENALTY: u8 = 2 * PENALTY;
/// Most penalty points that a holder can have. So a failed holder that nobody could replace counts again after two days
/// of passed audits.
const MAX_PENALTY: u8 = 4 * PENALTY;
/// Cycles in a row in which a holder may overstate its traffic before it has failed. A *cycle* is the time between two
/// payments of traffic.
const TOLERATED_MISMATCHES: u8 = 2;
/// Least free bytes of a holder that does not count as full.
const MIN_FREE_BYTES: u64 = 64 << 20;
/// Free space is rounded down to a multiple of this, so that few heartbeats write to the database.
const FREE_BYTES_STEP: u64 = 16 << 20;

/// Members by the id of their provider.
pub type MemberMap = BTreeMap<ProviderId, Member>;

/// A provider that holds the vault, or has been chosen to. The database has its fields in this order.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Member {
    /// Where the holder is, or `None` until its provider has said so.
    pub endpoint: Option<Endpoint>,
    /// What the holder has earned, and what of that is signed.
    pub account: Account,
    /// The prices that the holder asked for at first.
    pub asked: Option<Prices>,
    /// The prices that the holder is paid, or `None` until it has taken the vault.
    pub prices: Option<Prices>,
    /// The bytes for which rent was last counted.
    pub bytes: u64,
    /// The room that the holder stated last.
    pub free_bytes: u64,
    /// What the holder has sent to readers.
    pub traffic: Traffic,
    /// Since when the holder has left heartbeats or an audit unanswered, by the indexer's clock.
    pub unreachable_since: Option<Timestamp>,
    /// The holder has been unreachable for the setting `silence_seconds`.
    pub is_silent: bool,
    /// An audit is due, and has not been answered yet.
    pub owes_audit: bool,
    /// The holder's channel was closed without a notice.
    pub has_closed_channel: bool,
    /// The holder asked for more than the owner's ceiling.
    pub is_too_expensive: bool,
    /// The vault has enough holders without the holder, or it has asked to leave.
    pub is_surplus: bool,
    /// Points for failed audits. Passed ones take them away.
    pub penalty: u8,
    /// What one round leaves to the next.
    pub notes: Notes,
}

/// What the rounds note of a [`Member`]: its rank, absence, audits and waiting rent. A record of the first version
/// lacks these fields. The database has them in this order.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Notes {
    /// How this indexer chose the holder, or `None` if the indexer only found it among the fund's channels.
    pub choice: Option<Choice>,
    /// The position of the holder's first channel in the list of the fund's channels, or `None` until it has a channel.
    /// A lower number means that the holder came earlier.
    pub seniority: Option<usize>,
    /// The part of the holder's present absence in which the indexer ran and heard other holders.
    #[serde(rename = "absent_seconds", with = "iono_time::seconds")]
    pub absent_for: Duration,
    /// The time up to which `absent_for` is counted.
    pub missed_at: Option<Timestamp>,
    /// The last time at which the holder was silent.
    pub last_silent_at: Option<Timestamp>,
    /// The audit that the holder has left unanswered.
    pub open_audit: Option<OpenAudit>,
    /// The root after which the next audit goes on comparing its list of pieces.
    pub listed_until: B256,
    /// The number of audits that the holder's inventory may still take; see [`Member::begin_inventory`].
    #[serde(rename = "stocktaking_audits_left")]
    pub inventory_audits_left: u8,
    /// The holder has said that it wants to leave.
    pub is_draining: bool,
    /// The holder has shown a commit that the vault has signed and that the indexer's journal lacks. So the two
    /// journals have forked.
    pub is_forked: bool,
    /// The holder called the vault unpaid, has been paid in full, and has answered no audit since. So being unpaid no
    /// longer excuses it from taking commits.
    pub is_excuse_ended: bool,
    /// The chain's time since which the holder has called the vault unpaid, and has not taken the voucher that pays it
    /// in full.
    pub voucher_missed_since: Option<Timestamp>,
    /// The number of the last commit whose freed copies have been compared with what the holder keeps.
    pub freed_checked_commit: u64,
    /// The chain's time at which [`Member::bytes`] was noted.
    pub measured_at: Option<Timestamp>,
    /// The bytes times seconds for which the holder had got no rent yet at `measured_at`. Rent waits for an audit that
    /// the holder passes.
    pub waiting_byte_seconds: u128,
    /// The running total of rent in the holder's bills, as far as the indexer has judged them.
    pub billed_rent: Option<PreciseAmount>,
}

/// Why a provider was chosen.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct Choice {
    /// The prices that the provider offered when it was chosen.
    pub offered: Prices,
}

/// Counts of the bytes that a holder has sent to readers.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Traffic {
    /// The total that the holder reported last.
    pub reported: u64,
    /// The holder's first report plus what receipts have shown since, or `None` before that report.
    pub proven: Option<u64>,
    /// Sessions that began before this time are not paid any more.
    pub paid_before: Timestamp,
    /// Cycles in a row in which the holder reported more than was proven.
    pub mismatches: u8,
}

impl Member {
    /// Reads a record of either version.
    pub fn decode(record: &[u8]) -> Result<Self, FormatError> {
        decode(record).or_else(|_| {
            // A record of the first version ends before `notes`. Postcard writes fields one after the other, so default
            // notes can be appended, without the version byte that begins every record.
            let missing_fields = encode(&Notes::default()).split_off(1);
            decode(&[record, missing_fields.as_slice()].concat())
        })
    }

    /// The worst that is known of the holder.
    pub fn health(&self) -> HolderHealth {
        if self.has_failed() {
            HolderHealth::Failed
        } else if self.is_silent {
            HolderHealth::Silent
        } else if self.is_too_expensive || self.is_surplus || self.notes.is_forked {
            HolderHealth::Leaving
        } else if self.unreachable_since.is_some() || !self.has_taken_vault() {
            HolderHealth::Unreachable
        } else {
            HolderHealth::Healthy
        }
    }

    fn has_failed(&self) -> bool {
        self.penalty > TOLERATED_PENALTY
            || self.has_closed_channel
            || self.traffic.mismatches > TOLERATED_MISMATCHES
    }

    /// Whether the holder has stated its terms to this indexer.
    pub fn has_taken_vault(&self) -> bool {
        self.prices.is_some()
    }

    /// Whether the holder still has penalty points.
    pub fn has_failed_an_audit_lately(&self) -> bool {
        self.penalty > 0
    }

    /// Whether the holder has next to no room, as it also states while it drains.
    pub fn is_full(&self) -> bool {
        self.has_taken_vault() && self.free_bytes < MIN_FREE_BYTES
    }

    /// Whether the holder was chosen and has never answered since, so that nothing depends on it.
    pub(super) fn is_newcomer(&self) -> bool {
        self.asked.is_none() && self.notes.choice.is_some()
    }

    /// Whether the holder held the vault before this indexer came, and has not answered since.
    pub(super) fn is_unheard(&self) -> bool {
        self.asked.is_none() && self.notes.choice.is_none()
    }

    /// Whether the holder is silent, and its place is kept for its return.
    pub(super) fn is_awaited(&self) -> bool {
        self.health() == HolderHealth::Silent && !self.is_newcomer() && self.notes.absent_for < REPLACE_AFTER
    }

    pub(super) fn is_steady(&self, unix_now: Timestamp) -> bool {
        self.notes.last_silent_at.is_none_or(|silent_at| unix_now >= silent_at + STEADY_AFTER)
    }

    /// Whether the holder wants to leave, or has won its place with lower prices than it then asked for.
    pub(crate) fn needs_replacement(&self) -> bool {
        let has_broken_offer = match (self.asked, self.notes.choice) {
            (Some(asked), Some(choice)) => !asked.is_within(choice.offered),
            _ => false,
        };
        self.notes.is_draining || has_broken_offer
    }

    /// The rent that the holder will earn in `time` if its bytes stay as they are.
    pub fn expected_rent(&self, time: Duration, view: &FundState) -> PreciseAmount {
        match self.prices {
            Some(prices) => view.rent(prices.storage, self.bytes, time),
            None => PreciseAmount::ZERO,
        }
    }

    /// Notes an answer to a heartbeat.
    pub(super) fn note_heartbeat(&mut self, free_bytes: u64) {
        self.free_bytes = free_bytes - free_bytes % FREE_BYTES_STEP;
        // A holder that drains states that it has no room. One that has room again no longer wants to leave.
        self.notes.is_draining &= self.is_full();
        // A heartbeat ends a silence only if no audit is due. Otherwise a holder without the data could keep its place
        // by answering heartbeats alone.
        if !self.owes_audit {
            self.end_silence();
        }
    }

    /// Begins an *inventory*: the following audits read the holder's whole list of pieces, and correct the index by it.
    /// That is needed after the index was rebuilt from the journal. The journal names only the first holders of a
    /// slice, and none of the later repairs, so the differences are not the holder's fault.
    pub fn begin_inventory(&mut self) {
        self.notes.listed_until = B256::ZERO;
        self.notes.inventory_audits_left = MAX_INVENTORY_AUDITS;
    }

    /// Whether this index has never counted the holder's bytes. Only then may it take inventory: a holder whose copies
    /// the index knows could otherwise drop them while the indexer is away, and get their rent.
    pub fn is_unmeasured(&self) -> bool {
        self.bytes == 0 && self.notes.measured_at.is_none()
    }

    /// Whether the index may be wrong about the holder's copies.
    pub fn is_taking_inventory(&self) -> bool {
        self.notes.inventory_audits_left > 0
    }

    /// Whether repairs and releases wait for the holder's inventory, since they would go by copies that have moved.
    pub fn holds_up_repairs(&self) -> bool {
        self.is_taking_inventory() && self.health().counts()
    }

    /// Notes that an audit round has begun.
    pub(super) fn owe_audit(&mut self) {
        self.owes_audit = true;
        if let Some(open_audit) = &mut self.notes.open_audit {
            open_audit.is_overtaken = true;
        }
    }

    /// Notes the result of an audit. An unanswered one costs no points: it stays due, and `attempt` is repeated.
    pub fn note_audit_result(&mut self, result: AuditResult, attempt: OpenAudit) {
        let is_overtaken = self.notes.open_audit.take().is_some_and(|audit| audit.is_overtaken);
        match result {
            AuditResult::Unanswered => {
                self.notes.open_audit = Some(OpenAudit { is_overtaken, ..attempt });
                return;
            }
            AuditResult::Passed => self.penalty = self.penalty.saturating_sub(1),
            AuditResult::Failed => self.penalise(),
        }
        let is_list_read = self.notes.listed_until.is_zero();
        let audits_left = self.notes.inventory_audits_left.saturating_sub(1);
        self.notes.inventory_audits_left = if is_list_read { 0 } else { audits_left };
        // If another audit round has begun while this audit was open, the holder owes that one's audit too. Otherwise
        // it could stall until the next round, and fail two audits for the points of one.
        self.owes_audit = is_overtaken || self.is_taking_inventory();
        self.notes.is_excuse_ended = false;
        self.end_silence();
    }

    /// Whether the holder may refuse commits.
    pub fn has_excuse(&self, calls_vault_unpaid: bool) -> bool {
        calls_vault_unpaid && !self.notes.is_excuse_ended
    }

    /// Notes that a holder which called the vault unpaid has all its money. It now owes an audit of the whole journal.
    /// Otherwise it could keep no journal, and be unpaid just for the time of each audit.
    pub fn end_excuse(&mut self) {
        self.notes.is_excuse_ended = true;
        self.owes_audit = true;
    }

    /// Adds the points of one failed audit.
    pub fn penalise(&mut self) {
        self.penalty = (self.penalty + PENALTY).min(MAX_PENALTY);
    }

    fn end_silence(&mut self) {
        self.unreachable_since = None;
        self.is_silent = false;
        self.notes.absent_for = Duration::ZERO;
        self.notes.missed_at = None;
    }
}

#[cfg(test)]
mod tests;
