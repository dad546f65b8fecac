use alloy::primitives::Address;
use iono_reader::token::Token;

use super::*;

fn market() -> Tokens {
    let token = |id: u8, symbol: &str, enabled| Token {
        id: id.into(),
        symbol: symbol.to_owned(),
        asset: Address::with_last_byte(id + 1),
        decimals: 6,
        enabled,
        spon: id == 0,
        price: 1,
    };
    Tokens(vec![token(0, "SPON", true), token(1, "TESTUSD", true), token(2, "OLD", false)])
}

#[test]
fn the_settings_names_become_the_records_tokens() {
    let text = |name: &str| TokenName::Text(name.to_owned());
    for (accepted, expected) in [
        (AcceptedTokens::All, "SPON, TESTUSD"),
        (AcceptedTokens::default(), "SPON"),
        (AcceptedTokens::Named(vec![text("testusd")]), "TESTUSD"),
        (AcceptedTokens::Named(vec![text(&Address::with_last_byte(1).to_string())]), "SPON"),
        (AcceptedTokens::Named(vec![TokenName::Number(47), text("OLD")]), "OLD, 47"),
    ] {
        assert_eq!(describe(mask(&accepted, &market()).unwrap(), &market()), expected, "{accepted:?}");
    }
}

#[test]
fn an_unknown_symbol_is_refused_with_the_known_ones() {
    let accepted = AcceptedTokens::Named(vec![TokenName::Text("USDC".to_owned())]);
    let error = format!("{:#}", mask(&accepted, &market()).unwrap_err());
    assert!(["public.tokens", "USDC", "TESTUSD"].iter().all(|part| error.contains(part)), "{error}");
}
