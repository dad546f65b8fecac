use super::*;
use crate::fixtures::{NOW, channel, fund, precise, units};

#[test]
fn the_fee_is_a_share_and_a_monthly_part() {
    for (percent, monthly_cents, cents) in [(0, 0, 0), (5, 0, 10), (0, 60, 30), (5, 60, 40)] {
        let fee = Fee { setup_cents: 0, monthly_cents, percent };
        assert_eq!(earned_fee(fee, precise(200), Duration::from_secs(MONTH / 2), &fund(0)), precise(cents));
    }
}

#[test]
fn a_small_fee_waits_unless_its_channel_ends() {
    let lasting = Channel { paid: units(50), ..channel(1, 999) };
    let ending = Channel { closes_at: Some(NOW), ..lasting.clone() };
    let closed = Channel { closed: true, ..lasting.clone() };
    for (channel, signed, expected) in [
        (&lasting, 149, false),
        (&lasting, 150, true),
        (&ending, 50, false),
        (&ending, 51, true),
        (&closed, 500, false),
    ] {
        assert_eq!(is_worth_redeeming(units(signed), channel, &fund(0)), expected, "{signed} in {channel:?}");
    }
}
