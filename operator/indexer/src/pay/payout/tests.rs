use super::*;
use crate::account::Account;
use crate::fixtures::{fund, precise, units};
use crate::member::fixtures::{account, holder};

const WEEK_CENTS: u64 = 7 * 24;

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
fn three_weeks_are_reserved_unless_money_is_scarce() {
    for (max_reserve, target) in [(9_999, 3 * WEEK_CENTS), (50, 50)] {
        let expected = Reserve { minimum: precise(WEEK_CENTS), target: precise(target) };
        assert_eq!(reserve_for(&holder(), precise(max_reserve), &fund(0)), expected);
    }
}

#[test]
fn debts_come_first_and_low_channels_share_the_rest() {
    let payee = |earned, limit| Payee {
        member: Member { account: account(earned, 0), ..holder() },
        limit: units(limit),
    };
    for (what, payees, part) in [
        ("none is low", [payee(0, WEEK_CENTS + 1), payee(0, 999)], 100),
        ("one is low", [payee(0, WEEK_CENTS), payee(0, 999)], 100),
        ("both are low", [payee(0, WEEK_CENTS), payee(0, 10)], 50),
        ("one is owed 40 beyond its limit", [payee(50, 10), payee(0, 10)], 30),
        ("debts take all", [payee(500, 10), payee(0, 10)], 0),
    ] {
        assert_eq!(equal_part(&payees, &fund(100)), precise(part), "{what}");
    }
}
