use iono_function_protocol::gas::NodeGas;

use super::*;

#[test]
fn the_defaults_follow_the_feed_and_only_a_metered_cap_is_generous() {
    let unfed = GasMarket {
        wei_per_gas: 1,
        node_gas: NodeGas::new(20_000),
        one_native_token: U256::from(2_000),
        has_native_feed: false,
        has_meter: true,
    };
    let fed = |price: u64| GasMarket { one_native_token: U256::from(price), has_native_feed: true, ..unfed };
    let defaults = GasSettings {
        is_first_format: false,
        native_token: None,
        released_native_token: U256::from(4_000),
        max_wei_per_gas: None,
    };
    let first = GasSettings { is_first_format: true, ..defaults };
    let named = GasSettings { native_token: Some(U256::from(7)), max_wei_per_gas: Some(9), ..defaults };
    let terms = |rate: u64, max_wei_per_gas: u128, rate_of_cap: u64| GasTerms {
        rate: U256::from(rate),
        max_wei_per_gas,
        rate_of_cap: U256::from(rate_of_cap),
    };
    let cases = [
        ("no feed", defaults, unfed, terms(4_000, 20, 2_000)),
        ("a cheap native token", defaults, fed(3), terms(6, 20, 3)),
        ("an earlier market", defaults, GasMarket { has_meter: false, ..unfed }, terms(4_000, 2, 4_000)),
        ("the first format", first, fed(3), terms(4_000, 2, 4_000)),
        ("the same with a dear native token", first, fed(5_000), terms(10_000, 2, 10_000)),
        ("the owner's prices", named, unfed, terms(7, 9, 7)),
        ("the same with a feed", named, fed(3), terms(7, 9, 3)),
    ];
    for (case, settings, market, expected) in cases {
        assert_eq!(settings.terms(&market), expected, "{case}");
    }
}
