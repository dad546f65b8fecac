use iono_primitives::ProviderId;

use super::*;
use crate::fixtures::{DAY, HOUR, SECOND};
use crate::money::fixtures::{NOW, PRICES, TERABYTE, fund, precise};
use crate::payouts::payout::{note_full_payment, note_no_complaint};

#[test]
fn retention_begins_when_a_holder_could_know_what_is_freed() {
    let visit = |has_journal| {
        Some(Visit {
            provider: ProviderId(1),
            verdict: Some(AuditResult::Passed),
            earns_rent: false,
            has_journal,
        })
    };
    let without_audit =
        Visit { provider: ProviderId(1), verdict: None, earns_rent: false, has_journal: true };
    for (what, visit, is_paid, begins) in [
        ("it has the journal", visit(true), false, true),
        ("it refuses the journal although it is paid", visit(false), true, true),
        ("it refuses the journal and is unpaid", visit(false), false, false),
        ("it answers only heartbeats", Some(without_audit), true, false),
        ("it is away", None, true, false),
    ] {
        let mut member = Member { prices: Some(PRICES), ..Member::default() };
        member.account.counted_at = Some(NOW);
        member.account.earned = precise(u64::from(!is_paid));
        assert_eq!(begins_retention(&member, visit.as_ref(), &fund(0)), begins, "{what}");
    }
}

#[test]
fn a_holder_that_has_just_been_paid_gets_one_audit_to_take_the_journal() {
    let mut member = Member { prices: Some(PRICES), ..Member::default() };
    member.account.counted_at = Some(NOW);
    member.end_excuse();
    let excused = Visit {
        provider: ProviderId(1),
        verdict: Some(AuditResult::Passed),
        earns_rent: true,
        has_journal: false,
    };
    assert!(!begins_retention(&member, Some(&excused), &fund(0)));
    member.penalise();
    assert!(begins_retention(&member, Some(&excused), &fund(0)));
}

#[test]
fn a_missed_voucher_puts_retention_off_for_three_days() {
    let mut member = Member { prices: Some(PRICES), ..Member::default() };
    member.account.counted_at = Some(NOW);
    let excused = Visit {
        provider: ProviderId(1),
        verdict: Some(AuditResult::Passed),
        earns_rent: true,
        has_journal: false,
    };
    for (delay, begins) in [(Duration::ZERO, false), (3 * DAY - SECOND, false), (3 * DAY, true)] {
        let view = FundState { now: NOW + delay, ..fund(0) };
        note_full_payment(&mut member, false, view.now);
        assert_eq!(begins_retention(&member, Some(&excused), &view), begins, "after {delay:?}");
        // Calling the vault paid between two audits does not renew the three days.
        note_no_complaint(&mut member, false);
        assert!(must_show_unused(&member), "after {delay:?}");
    }
    note_no_complaint(&mut member, true);
    assert!(!must_show_unused(&member));
}

#[test]
fn an_absence_earns_rent_only_for_the_removed_data_that_is_shown() {
    for (what, missing_terabytes, cents) in
        [("all is kept", 0, 1_000), ("a part", 4, 600), ("nothing", 9, 100)]
    {
        for absence in [Finding::Away, Finding::Unproven] {
            // Nine of ten terabytes were removed a hundred hours ago.
            let mut member = Member { prices: Some(PRICES), bytes: 10 * TERABYTE, ..Member::default() };
            member.account.counted_at = Some(NOW - 100 * HOUR);
            member.notes.measured_at = member.account.counted_at;
            apply(&mut member, 10 * TERABYTE, absence.clone(), &FundState { now: NOW - HOUR, ..fund(0) });

            let remaining_bytes = (10 - missing_terabytes) * TERABYTE;
            forfeit_missing(&mut member, missing_terabytes * TERABYTE, remaining_bytes);
            let claim = Claim { bytes: 10 * TERABYTE, debt: precise(1_000), counted_at: NOW, bill: None };
            let rent = apply(&mut member, remaining_bytes, Finding::Proven(claim), &fund(0));
            assert_eq!(rent, precise(cents), "{what}, {absence:?}");
        }
    }
}

#[test]
fn a_holder_that_misses_only_the_audit_rounds_cannot_put_its_retention_off() {
    let mut member = Member { prices: Some(PRICES), bytes: 1 << 40, ..Member::default() };
    member.account.counted_at = Some(Timestamp::EPOCH);
    let missed = finding(&member, None, None, Duration::ZERO);
    assert_eq!(apply(&mut member, 1 << 40, missed, &fund(0)), precise(0));
    // Its rent waits, which is no excuse for refusing the journal at the late audit.
    let late = Visit {
        provider: ProviderId(1),
        verdict: Some(AuditResult::Passed),
        earns_rent: true,
        has_journal: false,
    };
    assert!(late.has_answered_audit() && begins_retention(&member, Some(&late), &fund(0)));
}
