//! Which debts become refunds, and for which time.

use super::*;
use crate::lease::billing::next_action;
use crate::lease::downtime::count;
use crate::lease::next::tests::{TIMEOUTS, running};
use crate::test_times::{at, secs};
use crate::transactor::LeaseAction;

/// A lease at second 9,000 that began at 1,000, is settled up to 1,500, and is owed this time.
fn owed(from: u64, to: u64) -> LeaseSnapshot {
    let downtime = Downtime { owed_seconds: to - from, owed_until: at(to), ..Downtime::default() };
    LeaseSnapshot { chain_now: at(9_000), host_now: at(9_000), downtime, ..running() }
}

fn closed_at(time: u64, lease: &LeaseSnapshot) -> LeaseSnapshot {
    LeaseSnapshot { state: LeaseState::Closed, paused_since: at(time), ..*lease }
}

#[test]
fn a_refund_names_the_time_that_no_pause_can_give_back() {
    let recent = owed(8_000, 8_900);
    let cases = [
        ("a pause covers it", recent.clone(), None),
        ("late", owed(2_000, 3_000), Some(2_000..3_000)),
        ("not worth the gas", owed(2_000, 2_059), None),
        ("settled by a stranger", owed(1_200, 9_000), Some(1_200..9_000)),
        ("prepaid", LeaseSnapshot { unbilled: secs(8_000), ..recent }, Some(8_000..8_900)),
        (
            "the chain is ahead",
            LeaseSnapshot { chain_now: at(9_500), ..owed(2_000, 3_000) },
            Some(2_500..3_500),
        ),
        ("paused", LeaseSnapshot { state: LeaseState::Paused, ..owed(2_000, 3_000) }, None),
        ("closed after it", closed_at(9_000, &recent), Some(8_000..8_900)),
        ("closed during it", closed_at(8_500, &recent), Some(8_000..8_500)),
        ("closed before it", closed_at(7_000, &recent), None),
    ];
    for (name, now, expected) in cases {
        let planned = plan(&now, at(0), TIMEOUTS);
        assert_eq!(
            planned.refund.map(|refund| refund.from.as_secs()..refund.to.as_secs()),
            expected,
            "{name}"
        );
        let stays_owed = expected.is_none() && now.state != LeaseState::Closed;
        assert_eq!(planned.owed_seconds > 0, stays_owed, "{name}");
    }
}

#[test]
fn an_old_backup_refunds_no_settled_time() {
    let restored = LeaseSnapshot { settled_to: at(7_000), ..owed(1_200, 9_000) };
    assert_eq!(plan(&restored, at(9_000), TIMEOUTS).refund, None);
    let closed = plan(&closed_at(8_000, &restored), at(9_000), TIMEOUTS);
    assert_eq!(closed.refund, Some(Refund { from: at(7_000), to: at(8_000) }));
}

#[test]
fn a_refund_stays_the_same_until_it_is_sent() {
    let mut now = owed(4_000, 5_000);
    now.downtime.refund = Some(Refund { from: at(2_000), to: at(3_000) });
    assert_eq!(plan(&now, at(0), TIMEOUTS), now.downtime);
    assert_eq!(next_action(&now, TIMEOUTS), Some(LeaseAction::Refund { from: at(2_000), to: at(3_000) }));
    assert_eq!(now.downtime.unrefunded(), secs(2_000));
}

#[test]
fn a_killed_job_gets_back_the_wait_for_its_close() {
    let mut killed =
        LeaseSnapshot { was_killed: true, has_processes: false, closes_without_penalty: false, ..running() };
    killed.downtime = count(&killed, secs(200), TIMEOUTS);
    assert_eq!(plan(&killed, at(0), TIMEOUTS).refund, None);
    let closed = plan(&closed_at(2_000, &killed), at(0), TIMEOUTS);
    assert_eq!(closed.refund, Some(Refund { from: at(1_800), to: at(2_000) }));

    let computes_on = LeaseSnapshot { has_processes: true, ..killed };
    assert_eq!(count(&computes_on, secs(10), TIMEOUTS).killed, Duration::ZERO);
}
