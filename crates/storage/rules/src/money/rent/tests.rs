use super::*;
use crate::fixtures::{DAY, HOUR};
use crate::money::fixtures::{NOW, PRICES, TERABYTE, fund, precise};

/// An account whose rent has waited for ten hours.
fn waiting() -> Account {
    Account { counted_at: Some(NOW - 10 * HOUR), ..Account::default() }
}

/// The earlier size was noted an hour ago.
fn period(earlier_terabytes: u64, terabytes: u64, finding: Finding) -> Period {
    let bytes = earlier_terabytes * TERABYTE;
    let earlier = Measure {
        bytes,
        at: Some(NOW - HOUR),
        waiting_byte_seconds: byte_seconds(bytes, 9 * HOUR),
        billed_rent: None,
    };
    Period { price: PRICES.storage, indexed_bytes: terabytes * TERABYTE, earlier, finding }
}

fn proven(billed_cents: Option<u64>, debt_cents: u64) -> Finding {
    let bill = |cents| {
        Box::new(Bill {
            rent: precise(cents),
            total_rent: precise(cents),
            counted_at: NOW,
            deletes_at: None,
            last_statement: None,
        })
    };
    Finding::Proven(Claim {
        bytes: 99 * TERABYTE,
        debt: precise(debt_cents),
        counted_at: NOW,
        bill: billed_cents.map(bill),
    })
}

#[test]
fn a_holder_gets_what_it_bills_up_to_the_price_of_its_data() {
    for (what, period, cents) in [
        ("all agree", period(2, 2, proven(Some(20), 20)), 20),
        ("it was stopped for some hours", period(2, 2, proven(Some(8), 8)), 8),
        ("it overstates", period(2, 2, proven(Some(999), 999)), 20),
        ("data was deleted", period(5, 2, proven(Some(35), 35)), 35),
        ("data was deleted, and it overstates", period(5, 2, proven(Some(999), 0)), 50),
        ("it bills new data for the time before", period(1, 9, proven(Some(90), 90)), 9 + 9),
        (
            "a former indexer has left a debt",
            Period { earlier: Measure::default(), ..period(0, 2, proven(Some(2), 15)) },
            15,
        ),
        ("it bills the time of an empty vault", period(0, 2, proven(Some(20), 20)), 2),
        ("a holder of 0.3.0", period(2, 2, proven(None, 0)), 20),
        ("a holder of 0.3.0 overstates", period(2, 2, proven(None, 999)), 20),
    ] {
        let mut account = waiting();
        let accrual = accrue(&mut account, &period, &fund(0));
        assert_eq!(account.earned, precise(cents), "{what}");
        assert_eq!(account.counted_at, Some(NOW), "{what}");
        assert_eq!(accrual.measure.bytes, period.indexed_bytes, "{what}");
    }
}

#[test]
fn a_failed_audit_costs_its_time_and_an_unanswered_one_nothing() {
    let failed = || Finding::Failed { max_lost_time: 2 * HOUR };
    for (what, first, cents) in [
        ("no answer to the audit", period(2, 2, Finding::Unproven), 20),
        ("no answer at all", period(2, 2, Finding::Away), 20),
        ("a false proof", period(2, 2, failed()), 16),
        ("half was lost, and is repaired", period(2, 1, failed()), 8),
    ] {
        let mut account = waiting();
        let accrual = accrue(&mut account, &first, &fund(0));
        assert_eq!(account.earned, precise(0), "{what}");
        let second = Period { earlier: accrual.measure, ..period(2, 2, proven(Some(20), 20)) };
        accrue(&mut account, &second, &fund(0));
        assert_eq!(account.earned, precise(cents), "{what}");
    }
}

#[test]
fn a_holder_whose_total_has_begun_anew_gets_its_open_rent() {
    let mut period = period(2, 2, proven(Some(20), 20));
    period.earlier.billed_rent = Some(precise(500));
    assert_eq!(accrue(&mut waiting(), &period, &fund(0)).rent, precise(20));
}

#[test]
fn a_holder_bills_only_the_time_in_which_it_was_at_work() {
    assert_eq!(Presence::new(HOUR).bill(3 * DAY, 1, NOW), Duration::ZERO, "it was stopped");
    let mut presence = Presence::new(HOUR);
    assert_eq!(presence.bill(HOUR, 1, NOW), HOUR, "it has restarted");
    assert_eq!(presence.bill(3 * DAY, 1, NOW + 3 * DAY), Duration::ZERO, "it was frozen or offline");
    for hour in 1..24 {
        presence.note(1, NOW + 3 * DAY + hour * HOUR);
    }
    assert_eq!(presence.bill(DAY, 1, NOW + 4 * DAY), DAY, "it has passed audits while its RPC was down");
    presence.note(1, NOW + 4 * DAY + 2 * HOUR);
    assert_eq!(presence.bill(3 * HOUR, 2, NOW + 4 * DAY + 3 * HOUR), 2 * HOUR, "the vault has doubled since");
}

#[test]
fn data_that_came_just_before_an_absence_earns_rent_although_other_data_expires() {
    let mut account = waiting();
    let earlier = accrue(&mut account, &period(2, 5, Finding::Away), &fund(0)).measure;
    accrue(&mut account, &Period { earlier, ..period(0, 3, proven(Some(999), 0)) }, &fund(0));
    assert_eq!(account.earned, precise(2 * 9 + 5));
}

#[test]
fn rent_that_waits_follows_a_vault_that_shrinks() {
    for finding in [Finding::Unproven, Finding::Away] {
        let start = NOW - 1_000 * HOUR;
        let mut account = Account { counted_at: Some(start), ..Account::default() };
        let mut earlier = Measure { bytes: 60 * TERABYTE, at: Some(start), ..Measure::default() };
        for hour in 1..1_000 {
            let terabytes = if hour < 100 { 60 } else { 1 };
            let view = FundState { now: start + hour * HOUR, ..fund(0) };
            earlier =
                accrue(&mut account, &Period { earlier, ..period(0, terabytes, finding.clone()) }, &view)
                    .measure;
        }
        accrue(&mut account, &Period { earlier, ..period(0, 1, proven(Some(999_999), 0)) }, &fund(0));
        assert_eq!(account.earned, precise(60 * 100 + 900), "{finding:?}");
    }
}
