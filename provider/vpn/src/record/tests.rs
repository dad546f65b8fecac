use alloy::primitives::aliases::U96;
use alloy::primitives::{B256, Bytes};
use iono_records::PublicKey;

use super::*;

pub(crate) const MEGABYTE: u64 = 1_000_000;
pub(crate) const NOW: Timestamp = Timestamp::from_secs(10_000_000);
const SECOND: Duration = Duration::from_secs(1);
const DAY: Duration = days(1);
const EXIT: Address = Address::repeat_byte(1);

/// An open channel with a limit of 100, whose vouchers the exit signs.
pub(crate) fn channel() -> Channel {
    Channel { signer: EXIT, limit: U256::from(100), ..Channel::default() }
}

/// A pass that has just seen [`channel`]. One unit buys a megabyte.
pub(crate) fn record(mode: Mode) -> Record {
    let terms = Terms { exit: EXIT, key: PublicKey(B256::ZERO), price: U256::from(1_000), mode };
    let mut record = Record::new(terms, Address::ZERO, TokenId(1), NOW);
    record.observe(&channel(), NOW);
    record
}

/// A verified pass whose user has signed for this total.
pub(crate) fn signed(total: u64) -> Record {
    Record { voucher: Some(voucher(total)), ..record(Mode::Verified) }
}

fn voucher(total: u64) -> SignedVoucher {
    let total = U96::from(total);
    SignedVoucher { key: channel().key, total, traffic: total, signature: Bytes::new() }
}

#[test]
fn traffic_stops_at_the_limit_at_the_credit_and_after_a_day_without_the_chain() {
    let metered = || record(Mode::Metered);
    let limit = 100 * MEGABYTE;
    let credit = 5 * MEGABYTE + CREDIT_BYTES;
    let cases = [
        (metered(), limit - 1, State::Active, limit),
        (metered(), limit, State::LimitReached, limit),
        (Record { seen_at: NOW - DAY, ..metered() }, 0, State::Active, limit),
        (Record { seen_at: NOW - DAY - SECOND, ..metered() }, 0, State::NoChain, 0),
        (Record { limit: U256::ZERO, ..metered() }, 0, State::NoChain, 0),
        (Record { is_ended: true, ..metered() }, 0, State::Ended, 0),
        (signed(4), credit - 1, State::Active, credit),
        (signed(4), credit, State::Unsigned, credit),
        (signed(99), limit, State::LimitReached, limit),
    ];
    for (record, used, state, allowed) in cases {
        assert_eq!(record.usage(used, NOW).state, state);
        assert_eq!(record.allowed_bytes(NOW), allowed, "{state:?}");
    }
}

#[test]
fn a_pass_owes_what_is_counted_or_signed_within_its_limit() {
    let cases = [
        ("rounded down", record(Mode::Metered), 3 * MEGABYTE - 1, 2),
        ("above the limit", record(Mode::Metered), 200 * MEGABYTE, 100),
        ("the count is behind", Record { paid: U256::from(7), ..record(Mode::Metered) }, 0, 7),
        ("nothing is signed", record(Mode::Verified), 9 * MEGABYTE, 0),
        ("less is signed", signed(4), 9 * MEGABYTE, 4),
        ("too much is signed", signed(200), 0, 100),
    ];
    for (case, record, used, owed) in cases {
        assert_eq!(record.owed(used), U256::from(owed), "{case}");
    }
}

#[test]
fn only_the_highest_voucher_of_the_present_signer_is_kept() {
    let mut record = signed(4);
    record.keep_if_highest(voucher(3));
    assert_eq!(record.signed(), U256::from(4));
    record.keep_if_highest(voucher(5));
    assert_eq!(record.signed(), U256::from(5));
    assert!(record.observe(&Channel { signer: Address::repeat_byte(2), ..channel() }, NOW));
    assert_eq!(record.signed(), U256::ZERO);
}

#[test]
fn a_pass_is_retired_three_days_after_its_channel_closed_or_vanished() {
    let closed = Channel { closed: true, ..channel() };
    for (channel, is_retired) in [(closed, true), (Channel::default(), true), (channel(), false)] {
        let mut record = record(Mode::Metered);
        record.observe(&channel, NOW);
        record.observe(&channel, NOW + DAY);
        assert!(!record.can_be_retired(NOW + 3 * DAY));
        assert_eq!(record.can_be_retired(NOW + 3 * DAY + SECOND), is_retired);
    }
}

#[test]
fn a_pass_is_idle_only_when_all_its_days_have_surely_passed() {
    let record = record(Mode::Metered);
    assert!(!record.is_idle(30 * DAY, NOW + 31 * DAY));
    assert!(record.is_idle(30 * DAY, NOW + 31 * DAY + SECOND));
}
