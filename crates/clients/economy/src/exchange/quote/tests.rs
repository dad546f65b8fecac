use super::*;

#[test]
fn a_swap_gets_at_least_the_pools_price_less_its_slippage() {
    let reserves = Reserves { paid: U256::from(2_000_000), received: U256::from(1_000_000) };
    let cases: [(u64, u16, u64, u64); 5] = [
        (2_000, 0, 1_000, 1_000),
        (2_000, 200, 1_000, 980),
        (2_003, 200, 1_001, 980),
        (2_000, u16::MAX, 1_000, 1),
        (1, 200, 0, 1),
    ];
    for (paid, slippage_bp, at_price, least) in cases {
        let expected = Quote { at_price: U256::from(at_price), least: U256::from(least) };
        assert_eq!(quote(U256::from(paid), reserves, slippage_bp), Some(expected));
    }
}

#[test]
fn an_empty_pool_has_no_quote() {
    assert_eq!(quote(U256::ONE, Reserves { paid: U256::ZERO, received: U256::ZERO }, 200), None);
}
