//! The optional feeds at whose prices tenants and providers convert dollars (SP-25).
//!
//! A feed reads an *aggregator*, a contract with Chainlink's interface. The price that counts is the aggregator's
//! answer, limited to a factor of 1.4 from the feed's *checkpoint*. Anyone may move the checkpoint to that price once a
//! day.

use alloy::primitives::aliases::U80;
use alloy::primitives::{Address, U256};
use iono_bindings::IPriceFeeds;
use iono_bindings::price_feeds::NATIVE_TOKEN;
use iono_client::chain::Chain;
use iono_client::governance::PRICE_DECIMALS;
use iono_client::token::Tokens;
use iono_client::tx::Step;
use iono_client::{Client, Error, ErrorKind, Result};
use iono_primitives::money::format_decimal;
use serde::Serialize;

use crate::described::{Changes, send_described};

/// What people call the chain's native token in place of a symbol.
const NATIVE: &str = "native";

/// A token's feed. Prices are dollars for a whole token.
#[derive(Debug, Clone, Serialize)]
pub struct Feed {
    /// The token's symbol, or `native`.
    pub token: String,
    /// The price that counts.
    pub price: String,
    /// What the aggregator says; `None` if it fails or its answer is too old.
    pub answer: Option<String>,
    /// The checkpoint, from which the price differs by a factor of 1.4 at most.
    pub checkpoint: String,
    /// The unix time from which the checkpoint can move again.
    pub checkpoint_from: u64,
    /// For how many seconds an answer of the aggregator counts.
    pub max_age_seconds: u32,
    /// The contract with Chainlink's interface.
    pub aggregator: Address,
}

/// Reads all feeds of a market.
pub async fn list(chain: &Chain) -> Result<Vec<Feed>> {
    let tokens = Tokens::load(chain).await?;
    let dollars = |price: U80| format_decimal(U256::from(price), PRICE_DECIMALS);
    let mut feeds = Vec::new();
    for (id, reading) in tokens.feeds(chain).await?.by_token {
        feeds.push(Feed {
            token: if id == NATIVE_TOKEN { NATIVE.to_owned() } else { tokens.by_id(id)?.symbol.clone() },
            price: dollars(reading.price),
            answer: (!reading.answer.is_zero()).then(|| dollars(reading.answer)),
            checkpoint: dollars(reading.checkpoint),
            checkpoint_from: reading.checkpointFrom.to(),
            max_age_seconds: reading.maxAge,
            aggregator: reading.aggregator,
        });
    }
    Ok(feeds)
}

/// Warnings about feeds that are far from the voted prices.
pub async fn doubts(chain: &Chain) -> Result<Vec<String>> {
    let tokens = Tokens::load(chain).await?;
    Ok(tokens.doubts_about(&tokens.feeds(chain).await?))
}

/// Gives a token a feed, or replaces the one that it has.
pub async fn set(client: &Client, token: &str, aggregator: Address, max_age_seconds: u32) -> Result<Changes> {
    let chain = client.chain();
    let call =
        IPriceFeeds::setFeedCall { token: find(chain, token).await?, aggregator, maxAge: max_age_seconds };
    let step = Step::new("set_feed", format!("change the feed of {token}"), chain.book.payment_tokens, &call);
    send_described(client, vec![step]).await
}

/// Takes a token's feed away.
pub async fn remove(client: &Client, token: &str) -> Result<Changes> {
    set(client, token, Address::ZERO, 0).await
}

/// Moves a feed's checkpoint to its present price. That needs no role.
pub async fn move_checkpoint(client: &Client, token: &str) -> Result<Changes> {
    let chain = client.chain();
    let call = IPriceFeeds::moveCheckpointCall { token: find(chain, token).await? };
    let doing = format!("move the checkpoint of {token}");
    let step = Step::new("move_checkpoint", doing, chain.book.payment_tokens, &call);
    send_described(client, vec![step]).await
}

/// The number under which the contract keeps a token's feed.
async fn find(chain: &Chain, token: &str) -> Result<U256> {
    let tokens = Tokens::load(chain).await?;
    if !tokens.feeds(chain).await?.is_supported {
        return Err(Error::new(ErrorKind::Refused, "this market's contracts are too old for price feeds")
            .hint("set the price with `iono admin token price`"));
    }
    let id = if token.eq_ignore_ascii_case(NATIVE) { NATIVE_TOKEN } else { tokens.find(token)?.id };
    Ok(U256::from(id))
}
