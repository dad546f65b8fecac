//! Reads a market's optional price feeds, at which tenants and providers convert dollars (SP-25).

use std::collections::BTreeMap;

use alloy::eips::BlockId;
use alloy::primitives::{Address, U256};
use alloy::providers::Provider;
use alloy::transports::TransportError;

use crate::interfaces::{FeedReading, IPriceFeeds};
use crate::view_many::view_many;

/// Stands for the chain's native token where a feed takes the number of a payment token.
pub const NATIVE_TOKEN: u16 = u16::MAX;

/// The feeds of a market at one block. Prices are in 1e-8 dollars for a whole token.
#[derive(Debug, Clone, Default)]
pub struct PriceFeeds {
    /// Whether the market's contracts can have feeds.
    pub is_supported: bool,
    /// The feeds that governance has set, by the number of their token.
    pub by_token: BTreeMap<u16, FeedReading>,
}

impl PriceFeeds {
    /// Reads the price feeds of the native token and of the first `token_count` payment tokens, in one request.
    ///
    /// # Errors
    /// When the RPC fails.
    pub async fn read(
        provider: &impl Provider,
        payment_tokens: Address,
        token_count: usize,
        at: BlockId,
    ) -> Result<Self, TransportError> {
        let ids: Vec<u16> = (0..NATIVE_TOKEN).take(token_count).chain([NATIVE_TOKEN]).collect();
        let calls: Vec<_> =
            ids.iter().map(|id| IPriceFeeds::readFeedCall { token: U256::from(*id) }).collect();
        let readings = view_many(provider, payment_tokens, &calls, at).await?;
        let mut feeds = Self::default();
        for (id, reading) in ids.into_iter().zip(readings) {
            let Some(reading) = reading else { continue };
            feeds.is_supported = true;
            if !reading.aggregator.is_zero() {
                feeds.by_token.insert(id, reading);
            }
        }
        Ok(feeds)
    }

    /// The price of a payment token, if it has a feed.
    #[must_use]
    pub fn price_of(&self, token: u16) -> Option<u128> {
        self.by_token.get(&token).map(|reading| reading.price.to())
    }

    /// The price of the token in which gas is paid, if it has a feed.
    #[must_use]
    pub fn native_price(&self) -> Option<u128> {
        self.price_of(NATIVE_TOKEN)
    }
}
