use super::*;
use crate::token::DOLLAR;

const ETHER: EtherPrice = EtherPrice { dollars: Dollars::whole(2_000), source: EtherPriceSource::Feed };

fn amount(text: &str, decimals: u8) -> Amount {
    Amount { units: parse_decimal(text, decimals).unwrap(), decimals, symbol: "DUSD".to_owned() }
}

#[test]
fn dollars_are_rounded_up_for_people_and_exact_in_json() {
    for (exact, shown) in [
        ("0", "$0"),
        ("0.000001", "$0.0001"),
        ("0.05", "$0.0500"),
        ("1", "$1.00"),
        ("12.341", "$12.35"),
        ("19.999999", "$20.00"),
    ] {
        let dollars = Dollars::of(&amount(exact, 6), DOLLAR);
        assert_eq!(dollars.to_string(), shown);
        assert_eq!(serde_json::to_value(dollars).unwrap(), exact);
        assert_eq!(serde_json::from_value::<Dollars>(exact.into()).unwrap(), dollars);
    }
}

#[test]
fn a_total_has_the_token_at_its_price_and_the_gas() {
    let gas_dollars = ETHER.worth_of(parse_decimal("0.000175", ETHER_DECIMALS).unwrap());
    for (text, decimals, token_price, shown) in [
        ("0.05", 6, DOLLAR, "$0.4000 (0.05 DUSD with fees, $0.3500 for gas)"),
        ("30", 18, DOLLAR / 10, "$3.35 (30 DUSD with fees, $0.3500 for gas)"),
    ] {
        let valuation = Valuation { token_price, gas_dollars, ether_price: ETHER };
        assert_eq!(valuation.whole_price(amount(text, decimals)).to_string(), shown);
    }
}
