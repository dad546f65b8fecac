//! Finds the orders of some wallets among those of everybody.
//!
//! `OrderBook` lists the orders of each wallet. On markets of earlier releases it does not, and the *lens*, the
//! contract `MarketLens`, searches through all orders page by page. The oldest markets lack that search too, so there
//! every order has to be read.

use std::collections::BTreeSet;

use alloy::eips::BlockId;
use alloy::primitives::U256;
use iono_bindings::IEscrow::WalletCreated;
use iono_bindings::IMarketLens::ordersOfCall;
use iono_bindings::IOrderBook::walletOrdersCall;
use iono_error::{ErrorContext as _, ErrorKind, Result};
use iono_reader::chain::{Chain, Matches, filter, topic};

use super::{many_order_words, order_count};

/// Largest number of orders that are read on a market without the lens's searches, since the RPC is not trusted.
const MAX_ORDERS: u64 = 10_000_000;
/// About as many orders as one call of the lens searches. The newest of them are never skipped, since a re-org may have
/// removed some after they were counted.
const ORDERS_PER_PAGE: u64 = 2_000;
/// Orders that are older than a wallet can be skipped, but finding the log of the wallet's creation takes requests too.
/// One range of logs is allowed for every so many orders, so a fruitless attempt adds a fifth to the requests of the
/// search.
const ORDERS_PER_RANGE: u64 = 5 * ORDERS_PER_PAGE;
/// Blocks by which a re-org may move a wallet's creation back.
const REORG_BLOCKS: u64 = 64;
/// Orders that one request samples.
const SAMPLES: u64 = 100;

/// The numbers of all orders of these wallets, lowest first. On the oldest markets they include those of all others.
pub(crate) async fn orders_to_read(chain: &Chain, wallets: &BTreeSet<u64>) -> Result<Vec<u64>> {
    let Some(oldest_wallet) = wallets.first() else { return Ok(Vec::new()) };
    let wallets: Vec<U256> = wallets.iter().copied().map(U256::from).collect();
    let listed_page = |wallet, from| walletOrdersCall { wallet, from: U256::from(from) };
    if let Some(listed) = chain.lists(chain.book.order_book, wallets.clone(), listed_page).await? {
        let mut orders: Vec<u64> = listed.iter().map(U256::saturating_to).collect();
        orders.sort_unstable();
        return Ok(orders);
    }
    let searched_page = |from| ordersOfCall { wallets: wallets.clone(), from };
    // An RPC that refuses logs only makes the search longer.
    let skipped = async { orders_before_wallet(chain, *oldest_wallet).await.unwrap_or_default() };
    if let Some(found) = chain.search_after(skipped, searched_page, Matches::Fixed).await? {
        return Ok(found);
    }
    Ok((1..=order_count(chain, BlockId::latest()).await?.min(MAX_ORDERS)).collect())
}

/// A number up to which all orders are older than the wallet. It rests on a log that the RPC has, and never on one that it
/// lacks, so a node without old logs cannot hide a lease.
async fn orders_before_wallet(chain: &Chain, wallet: u64) -> Result<u64> {
    let skippable = order_count(chain, BlockId::latest()).await?.saturating_sub(ORDERS_PER_PAGE);
    let Some(created_in) = creation_block(chain, wallet, skippable / ORDERS_PER_RANGE).await? else {
        return Ok(0);
    };
    let last_old_block = created_in.saturating_sub(REORG_BLOCKS);
    // Orders are numbered by time. Each round samples the `unknown` orders after `last_old` at equal steps, and so
    // narrows the boundary between old and new orders down to one step.
    let mut last_old = 0;
    let mut unknown = skippable;
    while unknown > SAMPLES {
        let step = unknown.div_ceil(SAMPLES);
        let samples = (1..=SAMPLES).map(|number| last_old + number * step);
        let samples = many_order_words(chain, samples.filter(|order| *order <= skippable).collect()).await?;
        let old = samples.iter().take_while(|(_, words)| words.close_block <= last_old_block);
        last_old = old.last().map_or(last_old, |(order, _)| *order);
        unknown = step;
    }
    Ok(last_old)
}

/// The block of a wallet's creation, if that is in the newest `ranges` ranges of logs.
async fn creation_block(chain: &Chain, wallet: u64, mut ranges: u64) -> Result<Option<u64>> {
    if ranges == 0 {
        return Ok(None);
    }
    let creation = filter::<WalletCreated>(chain.book.escrow, [topic(wallet), None, None]);
    let head = chain.block_number().await?;
    let mut block = None;
    let search = chain.logs.search_back(&creation, chain.book.start_block, head, |logs| {
        block = logs.first().and_then(|log| log.block_number);
        ranges -= 1;
        block.is_some() || ranges == 0
    });
    search.await.or_fail(ErrorKind::Rpc, "cannot read the chain's logs")?;
    Ok(block)
}
