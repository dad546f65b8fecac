use alloy_primitives::Address;
use iono_client::token::Token;
use iono_storage_api::{Channel, Fund};
use iono_time::Timestamp;

use super::*;

fn fund_with(channel: Channel) -> FundView {
    let token = Token {
        id: 1,
        symbol: "USD".to_owned(),
        asset: Address::ZERO,
        decimals: 6,
        enabled: true,
        spon: false,
        price: 100_000_000,
    };
    FundView::new(Fund::default(), token, vec![channel], Timestamp::EPOCH)
}

#[test]
fn a_closed_vault_says_that_its_date_moves_while_a_channel_is_open() {
    for closed in [false, true] {
        let view = fund_with(Channel { closed, ..Channel::default() });
        let text = remedy(Cause::Closed, B256::ZERO, &view);
        assert_eq!(text.contains("the date can move"), !closed, "{text}");
    }
}

#[test]
fn reserved_money_is_named_with_the_end_of_its_notice() {
    for (closes_at, closed, has_date) in [(3 * DAY, false, true), (3 * DAY, true, false), (0, false, false)] {
        let notice = (closes_at > 0).then_some(Timestamp::from_secs(closes_at));
        let view = fund_with(Channel { closes_at: notice, closed, ..Channel::default() });
        assert!(describe(Cause::Reserved, &view).contains("is reserved"));
        let text = remedy(Cause::Reserved, B256::ZERO, &view);
        assert!(text.contains("top-up"), "{text}");
        assert_eq!(text.contains(&format_timestamp(closes_at * 1_000)), has_date, "{text}");
    }
}

#[test]
fn an_automatic_limit_can_be_raised_without_making_it_a_fixed_one() {
    let mut view = fund_with(Channel::default());
    view.fund.settings.daily_limit = U256::from(2_000_777);
    let text = remedy(Cause::DailyLimit, B256::ZERO, &view);
    assert!(text.contains("init` fits the limit to the rent"), "{text}");
}
