//! Chooses the prices at which a host converts dollars to tokens, and gas to dollars.

use alloy::primitives::U256;
use iono_bindings::TokenWord;
use iono_bindings::price_feeds::PriceFeeds;
use iono_primitives::TokenId;

use crate::values::Dollars;

/// The unit of prices on the chain, 1e-8 dollars.
pub(crate) const PRICE_UNIT: Dollars = Dollars(U256::from_limbs([10_u64.pow(10), 0, 0, 0]));
const SPON: TokenId = TokenId(0);

/// A token's word with the price that counts for this host: the owner's own price, which exists only for SPON, else
/// that of the token's price feed, else the one that governance has voted.
#[must_use]
pub fn with_current_price(
    id: TokenId,
    voted: TokenWord,
    feeds: &PriceFeeds,
    own_spon_price: Option<Dollars>,
) -> TokenWord {
    let price = match own_spon_price {
        Some(own) if id == SPON => (own.0 / PRICE_UNIT.0).saturating_to(),
        _ => feeds.price_of(id.0).unwrap_or(voted.price),
    };
    TokenWord { price, ..voted }
}

/// Says what the owner's price of a SPON does to its bids.
#[must_use]
pub fn describe_own_price(own: Dollars, voted: TokenWord, feeds: &PriceFeeds) -> String {
    let market = Dollars(U256::from(with_current_price(SPON, voted, feeds, None).price) * PRICE_UNIT.0);
    let percent = (market.0 * U256::from(100)).checked_div(own.0).unwrap_or_default();
    format!("yours is ${own} and the market's ${market}, so bids in SPON ask {percent}% of your prices")
}

/// What a whole native token is worth: the feed's price, else the configured one.
#[must_use]
pub fn native_price(feeds: &PriceFeeds, configured: Dollars) -> Dollars {
    feeds.native_price().map_or(configured, |price| Dollars(U256::from(price) * PRICE_UNIT.0))
}

#[cfg(test)]
mod tests {
    use alloy::primitives::aliases::U80;
    use iono_bindings::FeedReading;
    use iono_bindings::price_feeds::NATIVE_TOKEN;

    use super::*;

    const DOLLAR: u128 = 100_000_000;

    fn feed_of_two_dollars(token: u16) -> PriceFeeds {
        let reading = FeedReading { price: U80::from(2 * DOLLAR), ..FeedReading::default() };
        PriceFeeds { is_supported: true, by_token: [(token, reading)].into() }
    }

    #[test]
    fn the_owners_price_goes_before_the_feed_and_the_feed_before_the_vote() {
        let voted = TokenWord { price: DOLLAR, ..TokenWord::default() };
        let own = Some(Dollars::whole(3));
        for (token, token_with_feed, own, dollars) in
            [(0, 1, None, 1), (0, 0, None, 2), (0, 1, own, 3), (0, 0, own, 3), (1, 0, own, 1), (1, 1, own, 2)]
        {
            let word = with_current_price(TokenId(token), voted, &feed_of_two_dollars(token_with_feed), own);
            assert_eq!(word.price, dollars * DOLLAR, "token {token}, feed of {token_with_feed}, {own:?}");
        }
    }

    #[test]
    fn the_owners_price_is_compared_with_the_markets() {
        let text = describe_own_price(Dollars::whole(100), TokenWord::default(), &feed_of_two_dollars(0));
        assert_eq!(text, "yours is $100 and the market's $2, so bids in SPON ask 2% of your prices");
    }

    #[test]
    fn gas_is_priced_by_the_native_feed_if_there_is_one() {
        let configured = Dollars::whole(2_000);
        assert_eq!(native_price(&feed_of_two_dollars(NATIVE_TOKEN), configured), Dollars::whole(2));
        assert_eq!(native_price(&feed_of_two_dollars(0), configured), configured);
    }
}
