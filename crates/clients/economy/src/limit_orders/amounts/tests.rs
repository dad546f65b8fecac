use super::*;

const HALF_SPON: u128 = 5 * 10_u128.pow(17);

#[test]
fn dollars_are_rounded_for_the_maker() {
    let cases = [
        (Side::Buy, HALF_SPON, Some(OrderAmounts { sell: 1, buy: HALF_SPON })),
        (Side::Sell, HALF_SPON, Some(OrderAmounts { sell: HALF_SPON, buy: 2 })),
        (Side::Buy, 1, None),
        (Side::Sell, 1, Some(OrderAmounts { sell: 1, buy: 1 })),
    ];
    for (side, spon, expected) in cases {
        assert_eq!(OrderAmounts::at_price(side, U256::from(spon), U256::from(3)), expected);
    }
}

#[test]
fn an_order_fits_into_128_bits() {
    let too_much = U256::from(u128::MAX) + U256::ONE;
    for side in [Side::Buy, Side::Sell] {
        assert_eq!(OrderAmounts::at_price(side, too_much, U256::ONE), None);
    }
}

#[test]
fn a_taker_pays_its_part_rounded_up() {
    let order = OrderAmounts { sell: 300, buy: 100 };
    for (taken, paid) in [(1_u64, 1_u64), (3, 1), (4, 2), (300, 100)] {
        assert_eq!(order.price_of(U256::from(taken)), U256::from(paid));
    }
}
