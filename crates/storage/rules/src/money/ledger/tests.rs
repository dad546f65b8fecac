use super::*;
use crate::fixtures::{DAY, HOUR};
use crate::money::channels::next_total;
use crate::money::fixtures::{self, NOW, PRICES, TERABYTE, precise, units, voucher};

const PROVIDER: ProviderId = ProviderId(1);

/// A lasting channel with a limit of 1,000 cents.
fn channel() -> Channel {
    fixtures::channel(PROVIDER.0, 1_000)
}

fn fund(free_cents: u64, channel: Channel) -> FundState {
    FundState { channels: vec![channel], ..fixtures::fund(free_cents) }
}

fn payment(cents: u64) -> Payment {
    Payment::Voucher(voucher(cents))
}

fn usage(terabytes: u64, hours: u32) -> Usage {
    Usage {
        prices: PRICES,
        stored_bytes: terabytes * TERABYTE,
        billed_time: hours * HOUR,
        has_missed_rounds: false,
        total_sent_bytes: 0,
    }
}

#[test]
fn rent_is_settled_as_far_as_the_remaining_data_proves_the_debt() {
    // The remaining data earns a cent in ten hours.
    for (what, debt_cents, is_in_arrears, unsettled_hours) in [
        ("all is paid", 0, false, 0),
        ("a cent is missing", 1, false, 10),
        ("a link is cut for 40 days", 96, false, 960),
        ("a tolerated debt stays", 200, false, 1_440),
        ("the vault is in arrears", 200, true, 2_000),
    ] {
        let account = Account { owed: precise(debt_cents), is_in_arrears, ..Account::default() };
        let until = account.settled_until(PRICES.storage, TERABYTE / 10, &fund(0, channel()));
        assert_eq!(
            NOW.saturating_duration_since(until).as_secs().div_ceil(HOUR.as_secs()),
            unsettled_hours,
            "{what}"
        );
    }
}

#[test]
fn rent_is_billed_by_time_and_each_sent_byte_once() {
    let mut account = Account::default();
    let usage = Usage { total_sent_bytes: TERABYTE, ..usage(2, 5) };
    account.count(usage, None, PROVIDER, &fund(0, channel()));
    assert_eq!(account.owed, precise(10 + 100));
    account.count(usage, None, PROVIDER, &fund(0, channel()));
    assert_eq!(account.owed, precise(20 + 100));
    assert_eq!(account.counted_at, NOW);
}

#[test]
fn a_vault_has_paid_what_the_contract_would_pay() {
    for (what, vouchers, channel, paid) in [
        ("the highest voucher", vec![30, 50, 40], channel(), 50),
        ("no more than the limit", vec![5_000], channel(), 1_000),
        ("somebody has redeemed more", vec![50], Channel { paid: units(70), ..channel() }, 70),
        (
            "a closed channel pays no more",
            vec![50],
            Channel { paid: units(20), closed: true, ..channel() },
            20,
        ),
    ] {
        let view = fund(0, channel);
        let mut account = Account::default();
        for cents in vouchers {
            account.count(usage(0, 0), Some(payment(cents)), PROVIDER, &view);
        }
        assert_eq!(account.paid, precise(paid), "{what}");
    }
}

#[test]
fn a_vault_may_owe_a_dollar_or_a_days_rent() {
    for (what, usage, is_in_arrears) in [
        ("a dollar", usage(1, 100), false),
        ("a cent more", usage(1, 101), true),
        ("a large vault after a day", usage(100, 24), false),
        ("a large vault an hour later", usage(100, 25), true),
    ] {
        let mut account = Account::default();
        account.count(usage, None, PROVIDER, &fund(0, channel()));
        assert_eq!(account.is_in_arrears, is_in_arrears, "{what}");
    }
}

#[test]
fn only_a_voucher_that_leaves_at_most_a_day_settles_the_account() {
    // The vault owes 100 cents. A day's rent is 24, and the holder tolerates 2% of what is paid.
    for (cents, paid_at) in [(None, Timestamp::EPOCH), (Some(74), Timestamp::EPOCH), (Some(75), NOW)] {
        let mut account = Account::default();
        account.count(usage(1, 100), cents.map(payment), PROVIDER, &fund(0, channel()));
        assert_eq!(account.paid_at, paid_at, "{cents:?}");
    }
}

#[test]
fn unpaid_time_counts_slowly_while_the_fund_could_pay() {
    let closed = || Channel { closed: true, ..channel() };
    let mut without_deposits = fund(0, channel());
    without_deposits.rate.is_enabled = false;
    for (what, view, hours, counted_hours) in [
        ("the fund is empty", fund(0, channel()), 12, 12),
        ("the fund could pay", fund(9_999, channel()), 12, 2),
        ("it has money and no channel", fund(9_999, closed()), 12, 12),
        ("the clock has jumped", fund(0, channel()), 9_999, 24),
        ("the token takes no deposits", without_deposits, 12, 0),
    ] {
        let mut account = Account::default();
        account.count(usage(1, 200), None, PROVIDER, &view);
        assert!(account.is_unpaid(), "{what}");
        assert_eq!(
            account.deletion_clock,
            Duration::ZERO,
            "{what}: the time begins with the count that finds it unpaid"
        );
        account.count(usage(1, hours), None, PROVIDER, &view);
        assert_eq!(account.deletion_clock, counted_hours * HOUR, "{what}");
    }
}

#[test]
fn a_payment_saves_a_vault_from_its_deletion() {
    let mut account =
        Account { owed: precise(500), is_in_arrears: true, deletion_clock: GRACE, ..Account::default() };
    assert!(account.is_given_up());
    account.count(usage(1, 0), Some(payment(500)), PROVIDER, &fund(0, channel()));
    assert!(!account.is_unpaid());
    assert!(!account.is_given_up());
}

#[test]
fn a_small_voucher_is_redeemed_only_at_the_last_chance() {
    let lasting = Channel { paid: units(50), ..channel() };
    let ending = Channel { closes_at: Some(NOW), ..lasting.clone() };
    let closed = Channel { closed: true, ..lasting.clone() };
    for (what, cents, channel, deletion_clock, value) in [
        ("too small", 149, &lasting, Duration::ZERO, None),
        ("worth its gas", 150, &lasting, Duration::ZERO, Some(100)),
        ("the channel has a notice", 51, &ending, Duration::ZERO, Some(1)),
        ("the vault is given up", 51, &lasting, GRACE, Some(1)),
        ("redeemed already", 50, &ending, Duration::ZERO, None),
        ("too late", 500, &closed, Duration::ZERO, None),
    ] {
        let account = Account { vouchers: vec![voucher(cents)], deletion_clock, ..Account::default() };
        let redemption = account.due_redemption(channel, units(100));
        assert_eq!(redemption.map(|redemption| redemption.value), value.map(units), "{what}");
    }
}

#[test]
fn a_lagging_rpc_does_not_make_the_owner_pay_twice() {
    let before_raise = || fund(0, fixtures::channel(PROVIDER.0, 100));
    for (what, at_payment, later) in [
        ("it lags when the voucher comes", before_raise(), before_raise()),
        ("a later round reads an older block", fund(0, channel()), before_raise()),
        ("that block lacks the channel", fund(0, channel()), fixtures::fund(0)),
    ] {
        let mut account = Account::default();
        account.count(usage(1, 500), Some(payment(500)), PROVIDER, &at_payment);
        account.count(usage(1, 0), None, PROVIDER, &later);
        assert!(account.is_unpaid(), "{what}: a voucher without money buys no service");
        let total = next_total(Some(units(500)), units(0), later.units(account.debt()));
        assert_eq!(total, units(500), "{what}");
    }
}

#[test]
fn a_released_account_keeps_its_debt_and_its_voucher() {
    let released_fields =
        (precise(70), precise(50), NOW, 9_u64, vec![voucher(50)], NOW - DAY, true, false, DAY.as_secs());
    let account = Account::from_record(&encode(&released_fields)).unwrap();
    assert_eq!(account.last_voucher().unwrap().total, voucher(50).total);
    assert_eq!(account.bill().rent, precise(20));
    assert_eq!(account.bill().deletes_at, Some(NOW + GRACE - DAY));
    let record = encode(&account);
    assert_eq!(encode(&Account::from_record(&record).unwrap()), record);
}
