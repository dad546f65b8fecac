use iono_time::HOUR;

use super::*;
use crate::account::Account;
use crate::fixtures::{NOW, PRICES, TERABYTE, fund, precise};
use crate::member::fixtures::account;

const QUORUM: usize = 3;
const UNIX_NOW: u64 = 2_000_000_000;

fn days_ago(days: u64) -> u64 {
    NOW - days * DAY
}

/// The claim of a holder with a terabyte, which earns a cent an hour. It was last paid in full three hours ago.
fn claim(debt_cents: u64) -> Claim {
    Claim {
        prices: PRICES,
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
    for (what, account, claim, unpaid_hours) in [
        ("an honest debt", account(0, 0), claim(5), 5),
        ("more than is believed", account(0, 0), claim(500), 24),
        ("no rent to divide by", account(0, 0), Claim { bytes: 0, ..claim(5) }, 3),
        ("a time in the future", account(0, 0), Claim { counted_at: NOW + DAY, ..claim(5) }, 0),
        ("the indexer has paid since", counted_two_hours_ago(account(7, 7)), claim(5), 2),
        ("the indexer has counted and not paid", counted_two_hours_ago(account(9, 7)), claim(5), 5),
    ] {
        let view = fund(0);
        let mut member = Member { account, ..Member::default() };
        begin_account(&mut member, &claim, ProvenPayment::default(), days_ago(1), &view, UNIX_NOW);
        assert_eq!(member.account.counted_at, Some(NOW - unpaid_hours * HOUR), "{what}");
        assert_eq!(member.account.earned, view.precise(member.account.signed), "{what}");
    }
}

#[test]
fn receipts_count_from_one_session_before_the_last_payment() {
    let mut member = Member::default();
    begin_account(&mut member, &claim(5), ProvenPayment::default(), days_ago(1), &fund(0), UNIX_NOW);
    assert_eq!(member.traffic.paid_before, UNIX_NOW - 3 * HOUR - SESSION_SECONDS);
}

#[test]
fn a_holder_is_paid_its_first_price_within_the_ceiling() {
    let prices = |price| Prices { storage: Price(price), traffic: Price(price) };
    // Each round is the price that is asked, and the ceiling.
    for (what, rounds, paid, is_too_expensive) in [
        ("within the ceiling", vec![(5, 8)], 5, false),
        ("above the ceiling", vec![(9, 8)], 8, true),
        ("it asks for more later", vec![(5, 8), (7, 8)], 5, false),
        ("the ceiling falls", vec![(5, 8), (5, 3)], 5, true),
        ("the ceiling rises", vec![(9, 8), (9, 10)], 9, false),
    ] {
        let mut member = Member::default();
        for (asked, ceiling) in rounds {
            agree_on_prices(&mut member, prices(asked), prices(ceiling));
        }
        assert_eq!(member.prices, Some(prices(paid)), "{what}");
        assert_eq!(member.is_too_expensive, is_too_expensive, "{what}");
    }
}
