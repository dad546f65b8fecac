use super::*;
use crate::fixtures::{NOW, channel, fund};

#[test]
fn a_standby_asks_for_rent_if_most_holders_wait_and_the_fund_has_money() {
    let all_reserved = |limit_cents| FundView { channels: vec![channel(1, limit_cents)], ..fund(0) };
    for (what, waiting_holders, view, requested_at, is_due) in [
        ("most wait", 3, fund(100), 0, true),
        ("half of them wait", 2, fund(100), 0, false),
        ("the fund is empty", 3, all_reserved(199), 0, false),
        ("a channel has money", 3, all_reserved(200), 0, true),
        ("it has asked lately", 3, fund(100), NOW - 4 * DAY + 1, false),
    ] {
        assert_eq!(RentWatch { requested_at }.is_request_due(waiting_holders, 4, &view), is_due, "{what}");
    }
}
