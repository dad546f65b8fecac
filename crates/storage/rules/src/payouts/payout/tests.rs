use alloy_primitives::aliases::U96;

use super::*;
use crate::fixtures::DAY;
use crate::money::earnings::Account;
use crate::money::fixtures::{NOW, PRICES, channel, fund, units};

fn holder() -> Member {
    let account = Account { salt: Some(U96::ZERO), counted_at: Some(NOW), ..Account::default() };
    Member { account, prices: Some(PRICES), ..Member::default() }
}

#[test]
fn a_holder_gets_vouchers_while_it_has_a_channel() {
    for (what, member, expected) in [
        ("healthy", holder(), true),
        ("it has failed its audits", Member { penalty: u8::MAX, ..holder() }, true),
        ("it has not taken the vault", Member { prices: None, ..holder() }, false),
        ("it has no channel yet", Member { account: Account::default(), ..holder() }, false),
        ("its channel is closed", Member { has_closed_channel: true, ..holder() }, false),
    ] {
        assert_eq!(is_payable(&member), expected, "{what}");
    }
}

#[test]
fn a_channel_is_spent_when_it_has_paid_its_limit() {
    for (paid_cents, is_spent) in [(9, false), (10, true)] {
        let mut view = FundState { channels: vec![channel(1, 10)], ..fund(0) };
        view.channels[0].paid = units(paid_cents);
        assert_eq!(has_spent_channel(ProviderId(1), &holder(), &view), is_spent);
    }
}

#[test]
fn a_holder_may_miss_its_voucher_for_as_long_as_an_outage() {
    let mut member = Member::default();
    for (day, is_delivered, is_judged) in
        [(10, false, false), (12, false, false), (12, true, true), (13, false, true)]
    {
        assert_eq!(
            note_full_payment(&mut member, is_delivered, Timestamp::EPOCH + day * DAY),
            is_judged,
            "day {day}"
        );
    }
}
