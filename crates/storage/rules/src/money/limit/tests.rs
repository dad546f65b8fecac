use super::*;
use crate::money::fixtures::{PRICES, TERABYTE, fund, units};

fn automatic(cents: u64) -> TokenUnits {
    units(cents) + U256::from(MARK)
}

#[test]
fn a_small_deposit_can_open_its_channels() {
    for (deposit_cents, limit_cents) in [(200, 200), (2_000, 200), (10_000, 1_000)] {
        assert_eq!(first(units(deposit_cents), units(MIN_AUTOMATIC_CENTS)), automatic(limit_cents));
    }
}

#[test]
fn only_an_automatic_limit_follows_the_rent() {
    // A copy of a terabyte costs 720 cents a month.
    let replicated = Stored { bytes: TERABYTE, replicas: 3, is_coded: false, ceiling: PRICES.storage };
    let coded = Stored { bytes: 6 * TERABYTE, is_coded: true, ..replicated };
    for (what, stored, present, cents) in [
        ("too low", replicated, automatic(200), Some(2_700)),
        ("shards", coded, automatic(200), Some(9_000)),
        ("enough", replicated, automatic(2_160), None),
        ("explicit", replicated, explicit(units(200)), None),
        ("explicit, with the digits of the mark", replicated, explicit(automatic(200)), None),
        ("the fund is closed", replicated, units(0), None),
    ] {
        let mut view = fund(0);
        view.fund.settings.daily_limit = present;
        assert_eq!(raised(stored, &view), cents.map(automatic), "{what}");
    }
}
