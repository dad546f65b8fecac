use super::*;
use crate::fixtures::HOUR;
use crate::money::fixtures::{NOW, fund};

const UNIX_NOW: Timestamp = Timestamp::from_secs(2_000_000_000);

#[test]
fn receipts_count_from_one_session_before_the_last_payment() {
    let mut member = Member::default();
    begin_traffic(&mut member, ProvenPayment::default(), NOW - 3 * HOUR, &fund(0), UNIX_NOW);
    assert_eq!(member.traffic.paid_before, UNIX_NOW - 3 * HOUR - SESSION_LENGTH);
}

#[test]
fn a_holder_that_comes_back_empty_at_a_higher_price_is_paid_that_and_replaced() {
    let prices = |price| Prices { storage: Price(price), traffic: Price(price) };
    for (asked, paid) in [(7, 7), (9, 8)] {
        let mut member = Member::default();
        agree_on_prices(&mut member, prices(5), prices(8));
        assert!(!has_raised_prices(&member, prices(4)));
        assert!(has_raised_prices(&member, prices(asked)));
        take_anew(&mut member, prices(asked));
        assert!(!member.health().counts(), "the repair of this round passes it over");
        agree_on_prices(&mut member, prices(asked), prices(8));
        assert_eq!(member.prices, Some(prices(paid)));
        assert!(member.needs_replacement());
    }
}

#[test]
fn a_holder_is_paid_its_first_price_within_the_ceiling() {
    let prices = |price| Prices { storage: Price(price), traffic: Price(price) };
    // Each round is the price that is asked, and the ceiling.
    for (what, rounds, paid, is_too_expensive) in [
        ("within the ceiling", vec![(5, 8)], 5, false),
        ("above the ceiling", vec![(9, 8)], 8, true),
        ("it asks for more later", vec![(5, 8), (7, 8)], 5, false),
        ("the ceiling falls", vec![(5, 8), (5, 3)], 5, true),
        ("the ceiling rises", vec![(9, 8), (9, 10)], 9, false),
    ] {
        let mut member = Member::default();
        for (asked, ceiling) in rounds {
            agree_on_prices(&mut member, prices(asked), prices(ceiling));
        }
        assert_eq!(member.prices, Some(prices(paid)), "{what}");
        assert_eq!(member.is_too_expensive, is_too_expensive, "{what}");
    }
}
