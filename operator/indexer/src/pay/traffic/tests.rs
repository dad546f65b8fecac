use iono_storage_rules::holders::Traffic;

use super::*;
use crate::fixtures::{NOW, PRICES, TERABYTE, fund, precise};
use crate::members::fixtures::holder;

/// Receipts for a terabyte, which is worth 100 cents, and a report that fits them.
const HONEST: Evidence = Evidence {
    new_bytes: TERABYTE,
    read_until: None,
    reported_bytes: TERABYTE,
    first_report_bytes: 0,
    claimed_debt: PreciseAmount::ZERO,
};

fn holder_after_first_cycle(mismatches: u8) -> Member {
    Member { traffic: Traffic { proven: Some(0), mismatches, ..Traffic::default() }, ..holder() }
}

#[test]
fn receipts_are_paid_whatever_the_holder_reports() {
    let reporting = |reported_bytes| Evidence { reported_bytes, ..HONEST };
    for (what, evidence, mismatches) in [
        ("the report fits", HONEST, 0),
        ("some receipts are on their way", reporting(TERABYTE + UNRECEIPTED_BYTES), 0),
        ("it overstates", reporting(TERABYTE + UNRECEIPTED_BYTES + 1), 2),
        ("not all receipts are read", Evidence { read_until: Some(NOW), ..reporting(2 * TERABYTE) }, 0),
    ] {
        let mut member = holder_after_first_cycle(1);
        assert_eq!(credit(&mut member, PRICES.traffic, evidence, &fund(0), NOW), precise(100), "{what}");
        assert_eq!(member.account.earned, precise(100), "{what}");
        assert_eq!(member.traffic.mismatches, mismatches, "{what}");
        assert_eq!(member.owes_audit, mismatches > 0, "{what}");
    }
}

#[test]
fn the_first_cycle_pays_no_more_than_the_holder_misses() {
    for (what, debt, sent_since_heartbeat, cents) in [
        ("another indexer has paid all", 0, 0, 0),
        ("it has paid a part", 30, 0, 30),
        ("reading goes on", 30, TERABYTE / 10, 40),
        ("the debt is above the receipts", 500, 0, 100),
    ] {
        let first_report_bytes = TERABYTE + sent_since_heartbeat;
        let evidence = Evidence { first_report_bytes, claimed_debt: precise(debt), ..HONEST };
        let mut member = holder();
        assert_eq!(credit(&mut member, PRICES.traffic, evidence, &fund(0), NOW), precise(cents), "{what}");
        assert_eq!(member.traffic.proven, Some(first_report_bytes), "{what}");
    }
}

#[test]
fn a_session_is_settled_when_it_is_old_and_has_been_read() {
    let old = NOW - MAX_SESSION_AGE;
    for (read_until, paid_before) in
        [(None, old), (Some(NOW), old), (Some(old - Duration::from_secs(5)), old - Duration::from_secs(5))]
    {
        let mut member = holder_after_first_cycle(0);
        credit(&mut member, PRICES.traffic, Evidence { read_until, ..HONEST }, &fund(0), NOW);
        assert_eq!(member.traffic.paid_before, paid_before);
    }
}

#[test]
fn the_other_holders_share_a_tenth_by_their_bytes() {
    let mut others = MemberMap::from([
        (ProviderId(1), holder()),
        (ProviderId(2), Member { bytes: 4 * TERABYTE, ..holder() }),
    ]);
    assert_eq!(share_with_others(&mut others, precise(100)), precise(10));
    assert_eq!(others[&ProviderId(1)].account.earned, precise(2));
    assert_eq!(others[&ProviderId(2)].account.traffic, precise(8));
}

#[test]
fn a_holder_that_may_have_caused_a_repair_gets_no_share() {
    assert!(gets_share(&holder()));
    assert!(!gets_share(&Member { penalty: 1, ..holder() }));
    assert!(!gets_share(&Member { is_silent: true, ..holder() }));
}
