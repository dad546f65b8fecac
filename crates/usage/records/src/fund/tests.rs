use alloy_primitives::aliases::U160;

use super::*;

const DOLLAR: u128 = 100_000_000;

fn token(decimals: u8, price: u128) -> TokenRate {
    TokenRate { decimals, price, is_enabled: true }
}

fn view(rate: TokenRate, channels: Vec<Channel>) -> FundState {
    FundState { fund: Fund::default(), rate, channels, now: Timestamp::EPOCH }
}

fn open(provider: u32) -> Channel {
    let key = ChannelKey { payee: U160::from(provider), ..ChannelKey::default() };
    Channel { key, ..Channel::default() }
}

fn with_notice(provider: u32) -> Channel {
    Channel { closes_at: Some(Timestamp::from_secs(1_000)), ..open(provider) }
}

fn closed(provider: u32) -> Channel {
    Channel { closed: true, ..open(provider) }
}

fn to_address() -> Channel {
    let key = ChannelKey { payee: U160::MAX, ..ChannelKey::default() };
    Channel { key, ..Channel::default() }
}

#[test]
fn providers_are_those_with_lasting_channels_or_else_all() {
    let cases = [
        (vec![], vec![]),
        (vec![open(2), open(1), open(2)], vec![1, 2]),
        (vec![open(1), with_notice(2), closed(3)], vec![1]),
        (vec![with_notice(2), closed(3)], vec![2, 3]),
        (vec![to_address(), closed(3)], vec![3]),
    ];
    for (channels, expected) in cases {
        let providers = view(token(6, DOLLAR), channels).providers();
        assert_eq!(providers, expected.into_iter().map(ProviderId).collect());
    }
}

#[test]
fn cents_follow_the_decimals_and_the_price_of_the_token() {
    let cases = [
        (token(6, DOLLAR), 1, 10_000_u64),
        (token(18, DOLLAR), 100, 1_000_000_000_000_000_000),
        (token(6, 3 * DOLLAR), 1, 3_333),
        // The result is never zero.
        (token(0, DOLLAR), 1, 1),
        (token(6, DOLLAR), 0, 1),
        // A token without a price counts as one with the lowest.
        (token(0, 0), 1, 1_000_000),
    ];
    for (token, amount, units) in cases {
        assert_eq!(token.cents(amount), U256::from(units), "{amount} cents in {token:?}");
    }
}

#[test]
fn precise_amounts_are_rounded_down_to_units() {
    // The columns are the token's decimals, a precise amount, its units, and these as a precise amount.
    let cases =
        [(18, 7_u64, 7_u64, 7_u64), (6, 999_999_999_999, 0, 0), (6, 2_500_000_000_000, 2, 2_000_000_000_000)];
    for (decimals, precise, units, rounded) in cases {
        let fund = view(token(decimals, DOLLAR), Vec::new());
        assert_eq!(fund.units(PreciseAmount::from_attotokens(U256::from(precise))), U256::from(units));
        assert_eq!(fund.precise(U256::from(units)).attotokens(), U256::from(rounded));
    }
    assert_eq!(view(token(6, DOLLAR), Vec::new()).precise(U256::MAX), PreciseAmount::MAX);
}
