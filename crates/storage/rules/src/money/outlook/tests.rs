use alloy_primitives::U256;

use super::*;
use crate::fixtures::DAY;
use crate::money::fixtures::{MANAGER, NOW, channel, fund, precise, units};

fn managed(free_cents: u64, limit_cents: u64, reserved_today_cents: u64) -> FundState {
    let mut view = fund(free_cents);
    view.fund.settings.manager = MANAGER;
    view.fund.settings.daily_limit = units(limit_cents);
    view.fund.reserved_today = units(reserved_today_cents);
    view
}

#[test]
fn a_danger_has_its_true_cause_and_its_date() {
    let paid = Creditor { daily_rent: precise(10), outstanding: units(0), deletes_at: None };
    let unpaid = Creditor { outstanding: units(200), deletes_at: Some(NOW + 5 * DAY), ..paid };
    let liar =
        Creditor { daily_rent: PreciseAmount::MAX, outstanding: U256::MAX, deletes_at: Some(Timestamp::MAX) };
    let in_days = |days: u32, cause| Some(Danger { cause, deletes_at: NOW + days * DAY });
    let money_for = |days: u32| Cause::Money { time_left: days * DAY };
    let mut all_reserved = managed(0, 50, 0);
    all_reserved.fund.reserved = units(999);
    for (what, other, view, expected) in [
        ("two weeks are left", paid, managed(280, 50, 0), None),
        ("the day's limit has gone into reserves", paid, managed(999, 50, 50), None),
        ("ten days are left", paid, managed(200, 50, 0), in_days(40, money_for(10))),
        ("the debts exceed the money", unpaid, managed(100, 50, 0), in_days(5, money_for(0))),
        ("the limit is below the rent", paid, managed(999, 19, 0), in_days(30, Cause::DailyLimit)),
        ("the limit holds up a debt", unpaid, managed(999, 50, 50), in_days(5, Cause::DailyLimit)),
        ("a former indexer has reserved all", unpaid, all_reserved, in_days(5, Cause::Reserved)),
        ("nobody pays", unpaid, managed(999, 50, 0), in_days(5, Cause::Indexer)),
        ("closed", paid, fund(999), in_days(30, Cause::Closed)),
        ("closed when it was unpaid", unpaid, fund(0), in_days(5, Cause::Closed)),
        ("a holder cannot put the date off", liar, managed(0, 50, 0), in_days(30, money_for(0))),
    ] {
        assert_eq!(danger(&[paid, other], &view), expected, "{what}");
    }
}

#[test]
fn a_deposit_that_opens_too_few_channels_is_a_lack_of_money() {
    for (holders, cause) in [(1, Some(Cause::Reserved)), (3, None)] {
        let channels = (1..=holders).map(|provider| channel(provider, 10)).collect();
        let view = FundState { channels, ..managed(0, 200, 0) };
        assert_eq!(danger(&[], &view).map(|danger| danger.cause), cause, "{holders} holders");
    }
}
