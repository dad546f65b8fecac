use alloy::primitives::utils::parse_ether;

use super::*;

fn wei(ether: &str) -> U256 {
    parse_ether(ether).unwrap()
}

#[test]
fn a_hot_key_is_filled_only_when_it_is_below_the_limit() {
    for (balance, top_up) in [("0", "0.02"), ("0.0095", "0.011"), ("0.01", "0"), ("0.019", "0"), ("5", "0")] {
        assert_eq!(hot_key_top_up(wei(balance), wei("0.01")), wei(top_up), "{balance}");
    }
}

#[test]
fn the_owner_needs_gas_for_each_transaction_and_the_hot_keys_ether() {
    for (transactions, each, top_up, needed) in [
        (0, "0.001", "0", "0"),
        (0, "0.001", "0.02", "0.021"),
        (3, "0.001", "0", "0.003"),
        (3, "0.005", "0.02", "0.04"),
    ] {
        assert_eq!(owner_needs(transactions, wei(each), wei(top_up)), wei(needed), "{transactions} {top_up}");
    }
}
