use iono_time::Timestamp;

use super::*;
use crate::fixtures::{SECOND, providers};
use crate::money::fixtures::{MANAGER, NOW, channel, fund, precise, units};

fn of_former_indexer(provider: u32, limit_cents: u64) -> Channel {
    Channel { signer: Address::repeat_byte(2), ..channel(provider, limit_cents) }
}

#[test]
fn a_channel_at_its_minimum_is_raised_to_its_target() {
    for (what, target, limit, raise) in [
        ("more than the minimum is left", 210, 171, 0),
        ("just the minimum is left", 210, 170, 140),
        ("the debt is not covered", 210, 50, 260),
        ("money is scarce, and a tiny raise is not worth its gas", 0, 100, MIN_RESERVE_CENTS),
    ] {
        let reserve = Reserve { minimum: precise(70), target: precise(target) };
        assert_eq!(reserve.wanted_raise(precise(100), units(limit), &fund(0)), units(raise), "{what}");
    }
}

#[test]
fn no_more_is_reserved_than_the_fund_and_the_day_allow() {
    for (free, daily_limit, reserved_today, reserved) in
        [(500, 500, 0, 100), (40, 500, 0, 40), (500, 500, 470, 30)]
    {
        let mut view = fund(free);
        view.fund.settings.daily_limit = units(daily_limit);
        view.fund.reserved_today = units(reserved_today);
        assert_eq!(reserve(&mut view, units(100)), units(reserved));
        assert_eq!(view.fund.free, units(free - reserved));
    }
}

#[test]
fn a_former_indexers_channel_ends_when_it_is_not_needed_to_name_a_holder() {
    let holders = providers([1, 2]);
    let with_notice =
        |closes_at: Timestamp| Channel { closes_at: Some(closes_at), ..of_former_indexer(1, 500) };
    // Each case is about its first channel.
    for (what, free, channels, expected) in [
        ("its own", 0, vec![channel(1, 500)], Ending::Keep),
        ("a holder's only one", 100, vec![of_former_indexer(1, 500)], Ending::Keep),
        ("replaced", 100, vec![of_former_indexer(1, 500), channel(1, 10)], Ending::GiveNotice),
        ("its holder is away", 100, vec![of_former_indexer(2, 500), channel(2, 10)], Ending::Keep),
        ("of no holder", 100, vec![of_former_indexer(3, 500)], Ending::GiveNotice),
        ("the fullest", 0, vec![of_former_indexer(1, 500), of_former_indexer(2, 400)], Ending::GiveNotice),
        ("not the fullest", 0, vec![of_former_indexer(2, 400), of_former_indexer(1, 500)], Ending::Keep),
        ("another is ending", 0, vec![of_former_indexer(2, 400), with_notice(NOW + SECOND)], Ending::Keep),
        ("its notice runs", 100, vec![with_notice(NOW + SECOND)], Ending::Keep),
        ("its notice is over", 100, vec![with_notice(NOW)], Ending::Close),
        ("closed", 100, vec![Channel { closed: true, ..with_notice(NOW) }], Ending::Keep),
    ] {
        let view = FundState { channels, ..fund(free) };
        assert_eq!(ending(&view.channels[0], &view, MANAGER, &holders, &providers([2])), expected, "{what}");
    }
}

#[test]
fn a_voucher_continues_the_higher_of_the_last_one_and_the_chain() {
    for (last, paid, total) in
        [(None, 0_u64, 5_u64), (None, 20, 25), (Some(30_u64), 20, 35), (Some(10), 20, 25)]
    {
        let found = next_total(last.map(U256::from), U256::from(paid), U256::from(5));
        assert_eq!(found, U256::from(total), "after {last:?} and {paid}");
    }
}
