use alloy_primitives::aliases::U96;
use iono_records::Channel;

use super::*;
use crate::fixtures::{DAY, HOUR};
use crate::money::fixtures::{NOW, PRICES, TERABYTE, channel, fund, precise, units, voucher};

const QUORUM: usize = 3;

fn account(earned_cents: u64, signed_cents: u64) -> Account {
    Account { earned: precise(earned_cents), signed: units(signed_cents), ..Account::default() }
}

fn days_ago(days: u32) -> Timestamp {
    NOW - days * DAY
}

/// The claim of a holder with a terabyte, which earns a cent an hour. It was last paid in full three hours ago.
fn claim(debt_cents: u64) -> Arrears {
    Arrears {
        provider: ProviderId(1),
        price: PRICES.storage,
        bytes: TERABYTE,
        debt: precise(debt_cents),
        counted_at: NOW,
        paid_at: NOW - 3 * HOUR,
    }
}

#[test]
fn no_holder_is_believed_to_have_waited_much_longer_than_most() {
    for (what, waited_days, believed_days) in [
        ("all agree", vec![10, 10, 10], 11),
        ("one exaggerates", vec![100, 2, 2], 3),
        ("all exaggerate", vec![999, 999, 999], 180),
        ("too few answer", vec![100, 100], 7),
        ("none answers", vec![], 0),
    ] {
        let paid_times = waited_days.into_iter().map(days_ago).collect();
        assert_eq!(earliest_believed(paid_times, QUORUM, NOW), days_ago(believed_days), "{what}");
    }
}

#[test]
fn an_account_begins_where_the_holders_debt_does() {
    let counted_two_hours_ago = |account| Account { counted_at: Some(NOW - 2 * HOUR), ..account };
    for (what, mut account, claim, unpaid_hours) in [
        ("an honest debt", account(0, 0), claim(5), 5),
        ("more than is believed", account(0, 0), claim(500), 24),
        ("no rent to divide by", account(0, 0), Arrears { bytes: 0, ..claim(5) }, 3),
        ("a time in the future", account(0, 0), Arrears { counted_at: NOW + DAY, ..claim(5) }, 0),
        ("the indexer has paid since", counted_two_hours_ago(account(7, 7)), claim(5), 2),
        ("the indexer has counted and not paid", counted_two_hours_ago(account(9, 7)), claim(5), 5),
    ] {
        let view = fund(0);
        begin_account(&mut account, &claim, None, days_ago(1), &view);
        assert_eq!(account.counted_at, Some(NOW - unpaid_hours * HOUR), "{what}");
        assert_eq!(account.earned, view.precise(account.signed), "{what}");
    }
}

#[test]
fn a_holder_that_was_cut_off_is_believed_by_its_last_statement() {
    let statement = Statement {
        voucher: voucher(48),
        earned: precise(48),
        counted_at: days_ago(40),
        billed_rent: None,
        sent_bytes: 0,
    };
    let ended = |paid_cents| Channel { closed: true, paid: units(paid_cents), ..channel(1, 999) };
    let mut new_channel = channel(1, 10);
    new_channel.key.salt = U96::ONE;
    for (what, old_channel, unpaid_days) in [
        ("it could still redeem a later voucher", channel(1, 999), None),
        ("the statement was its last", ended(48), Some(40)),
        ("it was away while it could redeem", ended(0), Some(42)),
        ("it has hidden a later statement", ended(49), Some(1)),
    ] {
        let view = FundState { channels: vec![old_channel, new_channel.clone()], ..fund(0) };
        let mut account = Account { salt: Some(U96::ONE), ..Account::default() };
        let beginning = begin_account(&mut account, &claim(9_999), Some(&statement), days_ago(1), &view);
        assert_eq!(account.counted_at, unpaid_days.map(days_ago), "{what}");
        assert_eq!(beginning == Beginning::AwaitsEndOfOldChannel, unpaid_days.is_none(), "{what}");
    }
}
