//! Members for the tests of the rules.

use std::time::Duration;

use alloy_primitives::B256;
use alloy_primitives::aliases::U96;
use iono_primitives::ProviderId;
use iono_time::Timestamp;
use iono_vault::{Price, Prices};

use super::member::{Choice, Member, MemberMap};
use super::questions::{OpenAudit, Questions};

pub(super) const TERABYTE: u64 = 1_000_000_000_000;
pub(super) const PRICES: Prices = Prices { storage: Price(300_000_000), traffic: Price(200_000_000) };
pub(super) const NOW: Timestamp = Timestamp::from_secs(1_000_000_000);

/// A healthy holder that has a terabyte, and room for another.
pub(super) fn holder() -> Member {
    let mut member = Member {
        asked: Some(PRICES),
        prices: Some(PRICES),
        bytes: TERABYTE,
        free_bytes: TERABYTE,
        ..Member::default()
    };
    member.account.salt = Some(U96::ZERO);
    member.notes.seniority = Some(0);
    member
}

/// The same member, but chosen after all others.
pub(super) fn newly_chosen(mut member: Member) -> Member {
    member.notes.choice = Some(Choice { offered: PRICES });
    member.notes.seniority = None;
    member
}

pub(super) fn silent_for(time: Duration) -> Member {
    let mut member = Member { is_silent: true, unreachable_since: Some(NOW - time), ..holder() };
    member.notes.absent_for = time;
    member
}

/// A healthy holder that was silent until this long ago.
pub(super) fn back_for(time: Duration) -> Member {
    let mut member = holder();
    member.notes.last_silent_at = Some(NOW - time);
    member
}

pub(super) fn draining() -> Member {
    let mut member = Member { free_bytes: 0, ..holder() };
    member.notes.is_draining = true;
    member
}

/// An attempt at an audit that ended at [`NOW`].
pub(super) fn attempt(seconds: u64) -> OpenAudit {
    OpenAudit::after_attempt(Questions::from_seed(B256::repeat_byte(7), 9), Duration::from_secs(seconds), NOW)
}

/// Members whose providers count from 1.
pub(super) fn numbered(members: Vec<Member>) -> MemberMap {
    (1..).map(ProviderId).zip(members).collect()
}
