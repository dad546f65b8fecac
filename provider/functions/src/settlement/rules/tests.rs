use super::Decision::{SettleIfLargeEnough, Wait};
use super::Urgency::{AwaitsReserve, Daily, LastChance, OutgrowsReserve, Routine};
use super::*;
use crate::feed::SECOND;

/// When the node first looks at the account.
const START: Timestamp = Timestamp::from_secs(1_000_000);
const SUCCESSOR: B256 = B256::repeat_byte(1);

fn amount(units: u64) -> U256 {
    U256::from(units)
}

/// An account for which nothing presses.
fn calm() -> Facts {
    Facts {
        now: START + 60 * SECOND,
        due: amount(100),
        is_budget_outdated: false,
        is_node_ending: false,
        has_notice: false,
        successor: None,
        can_reserve: true,
        reserve_per_node: amount(1_000),
    }
}

#[test]
fn what_is_due_is_limited_by_cap_payments_and_budget() {
    let open = Limits { cap: None, already_paid: U256::ZERO, affordable: amount(1_000) };
    let cases = [
        ("nothing limits it", open, 100),
        ("a part was paid", Limits { already_paid: amount(30), ..open }, 70),
        ("more was paid than this node has counted", Limits { already_paid: amount(130), ..open }, 0),
        ("the cap includes payments", Limits { cap: Some(amount(80)), already_paid: amount(30), ..open }, 50),
        ("the budget is short", Limits { affordable: amount(20), ..open }, 20),
    ];
    for (case, limits, due) in cases {
        assert_eq!(limits.due(amount(100)), amount(due), "{case}");
    }
}

#[test]
fn the_danger_of_a_loss_gives_the_urgency() {
    let next_day = START + days(1);
    let cases = [
        (calm(), Routine),
        (Facts { now: next_day - SECOND, ..calm() }, Routine),
        (Facts { now: next_day, ..calm() }, Daily),
        (Facts { due: amount(500), ..calm() }, Routine),
        (Facts { due: amount(501), ..calm() }, OutgrowsReserve),
        (Facts { due: amount(501), now: next_day, ..calm() }, OutgrowsReserve),
        (Facts { reserve_per_node: U256::ZERO, ..calm() }, OutgrowsReserve),
        (Facts { can_reserve: false, reserve_per_node: U256::ZERO, ..calm() }, AwaitsReserve),
        (Facts { is_node_ending: true, ..calm() }, LastChance),
        (Facts { has_notice: true, due: amount(501), ..calm() }, LastChance),
        (Facts { successor: Some(SUCCESSOR), ..calm() }, LastChance),
    ];
    for (facts, urgency) in cases {
        assert_eq!(decide(&facts, &History::new(START)), SettleIfLargeEnough(urgency), "{facts:?}");
    }
}

#[test]
fn some_reasons_to_wait_hold_even_at_the_last_chance() {
    let ending = Facts { is_node_ending: true, ..calm() };
    let cases = [
        (Facts { due: U256::ZERO, ..ending }, Wait(Reason::NothingDue)),
        (Facts { is_budget_outdated: true, ..ending }, Wait(Reason::BudgetOutdated)),
        (Facts { now: START + 9 * SECOND, ..ending }, Wait(Reason::JustAttempted)),
        (Facts { now: START + 10 * SECOND, ..ending }, SettleIfLargeEnough(LastChance)),
    ];
    for (facts, decision) in cases {
        assert_eq!(decide(&facts, &History::new(START)), decision, "{facts:?}");
    }
}

#[test]
fn a_small_sum_is_weighed_again_when_something_changes_or_after_five_minutes() {
    let mut history = History::new(START);
    history.note_too_small(&calm(), Routine);
    let cases = [
        (Facts { now: calm().now + 299 * SECOND, ..calm() }, Wait(Reason::StillTooSmall)),
        (Facts { now: calm().now + 300 * SECOND, ..calm() }, SettleIfLargeEnough(Routine)),
        (Facts { due: amount(101), ..calm() }, SettleIfLargeEnough(Routine)),
        (Facts { has_notice: true, ..calm() }, SettleIfLargeEnough(LastChance)),
    ];
    for (facts, decision) in cases {
        assert_eq!(decide(&facts, &history), decision, "{facts:?}");
    }
}

#[test]
fn each_successor_is_a_last_chance_once() {
    let waiting = Facts { successor: Some(SUCCESSOR), ..calm() };
    let another = Facts { successor: Some(B256::repeat_byte(2)), ..calm() };
    let mut settled = History::new(START);
    settled.note_mined(&waiting, amount(100));
    let mut too_small = History::new(START);
    too_small.note_too_small(&waiting, LastChance);
    for history in [settled, too_small] {
        assert_eq!(urgency(&waiting, &history), Routine);
        assert_eq!(urgency(&another, &history), LastChance);
    }
}

#[test]
fn a_sum_has_to_be_above_a_multiple_of_the_gas() {
    let break_even = amount(7);
    let cases = [(LastChance, 7), (OutgrowsReserve, 21), (AwaitsReserve, 70), (Daily, 70), (Routine, 350)];
    for (urgency, too_small) in cases {
        assert!(!is_worth_gas(amount(too_small), break_even, urgency), "{urgency:?}");
        assert!(is_worth_gas(amount(too_small + 1), break_even, urgency), "{urgency:?}");
    }
}

#[test]
fn only_a_routine_settlement_needs_more_than_a_dollar() {
    let one_dollar = amount(1_000_000);
    assert!(!exceeds_minimum(one_dollar, one_dollar, Routine));
    assert!(exceeds_minimum(amount(1_000_001), one_dollar, Routine));
    for urgency in [LastChance, OutgrowsReserve, Daily] {
        assert!(exceeds_minimum(amount(1), one_dollar, urgency), "{urgency:?}");
    }
}

#[test]
fn a_mined_settlement_counts_for_ten_minutes_without_the_chain() {
    let mined_at = calm().now;
    let mut history = History::new(START);
    history.note_mined(&calm(), amount(100));
    assert_eq!(history.already_paid(amount(40), mined_at + 599 * SECOND), amount(100));
    assert_eq!(history.already_paid(amount(140), mined_at + 599 * SECOND), amount(140));
    assert_eq!(history.already_paid(amount(40), mined_at + 600 * SECOND), amount(40));
}

#[test]
fn a_failure_pauses_the_account_for_twenty_seconds() {
    let mut history = History::new(START);
    assert!(!history.is_paused(START));
    history.note_failure(START);
    assert!(history.is_paused(START + 19 * SECOND));
    assert!(!history.is_paused(START + 20 * SECOND));
}
