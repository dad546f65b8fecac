//! Gas of matching by a quorum, from the receipts of whole transactions on a real Anvil: checking a quorum,
//! batches of orders, and orders with many bids, resolved and challenged. Figures with a bound exclude first-time
//! storage writes: an era's operators, a keeper's ledger and a window's sum are written once and then shared.
//! First times, silent operators, large tasks and confirmed leases are reported without a bound.

use alloy::primitives::U256;
use anyhow::{Context, Result, ensure};
use iono_bindings::{IMatchTaskManager, IOperatorRegistry, IOrderBook};
use iono_matching::Bid;
use iono_primitives::OrderId;
use iono_testkit::MatchResults;

use crate::figure::Figure;
use crate::quorum_market::{self, QuorumMarket};

/// Numbers of orders in a batch, and the names of their figures.
const BATCHES: [(usize, &str); 3] =
    [(1, "gas_respond_1_per_order"), (10, "gas_respond_10_per_order"), (50, "gas_respond_50_per_order")];
/// Orders of a large task, of which ten go into one batch. Their Merkle proofs are longer.
const LARGE_TASK_ORDERS: usize = 150;
const OPERATORS: u8 = 64;
/// Nearly always enough to fill all bid slots of an order.
const PROVIDERS: usize = 400;
/// Number of silent operators: the others are still more than two thirds.
const SILENT: u32 = 20;
/// Numbers of bids for an order, and the names of their figures.
const BID_COUNTS: [BidCount; 3] = [
    BidCount {
        bids: 8,
        resolved: "gas_quorum_resolve_8",
        pending: "gas_challenge_8",
        confirmed: "gas_challenge_8_confirmed",
    },
    BidCount {
        bids: 32,
        resolved: "gas_quorum_resolve_32",
        pending: "gas_challenge_32",
        confirmed: "gas_challenge_32_confirmed",
    },
    BidCount {
        bids: 64,
        resolved: "gas_quorum_resolve_64",
        pending: "gas_challenge_64",
        confirmed: "gas_challenge_64_confirmed",
    },
];

struct BidCount {
    bids: usize,
    resolved: &'static str,
    pending: &'static str,
    confirmed: &'static str,
}

/// Runs all measurements on one chain. Their order matters, since later ones reuse what earlier ones have stored.
pub(crate) async fn measure() -> Result<Vec<Figure>> {
    let market = QuorumMarket::open(OPERATORS, PROVIDERS).await?;
    let mut figures = quorum_checks(&market).await?;
    figures.extend(batches(&market).await?);
    figures.extend(silent_batches(&market).await?);
    figures.extend(orders_with_many_bids(&market).await?);
    Ok(figures)
}

#[allow(clippy::cast_precision_loss)] // far below 2^52
fn gas(name: &'static str, what: String, gas: u64) -> Figure {
    Figure::new(name, what, gas as f64, "gas")
}

/// Gas of `checkQuorum` as a transaction.
async fn quorum_checks(market: &QuorumMarket) -> Result<Vec<Figure>> {
    let mut figures = Vec::new();
    for (silent, name) in
        [(0, "gas_quorum_0_silent"), (5, "gas_quorum_5_silent"), (SILENT, "gas_quorum_20_silent")]
    {
        let (digest, quorum) = market.quorum_over_test_digest(silent).await?;
        let call = IOperatorRegistry::checkQuorumCall { digest, quorum };
        let receipt = market.send(market.net.book.operator_registry, call).await?;
        let what = format!("check a quorum of {} operators, {silent} of them silent", OPERATORS);
        figures.push(gas(name, what, receipt.gas_used));
    }
    Ok(figures)
}

/// Gas of `respondBatch` for orders with three bids each, signed by all operators.
async fn batches(market: &QuorumMarket) -> Result<Vec<Figure>> {
    let first = respond(market, &market.orders(10, 3).await?, 10, 0).await?;
    let what = "  the first batch of 10 of an era, a window and a keeper, per order".to_owned();
    let first = gas("gas_respond_10_first_per_order", what, first);
    let mut figures = Vec::new();
    for (count, name) in BATCHES {
        let gas_per_order = respond(market, &market.orders(count, 3).await?, count, 0).await?;
        figures.push(gas(name, format!("a batch of {count}, leases included, per order"), gas_per_order));
    }
    let large_task = respond(market, &market.orders(LARGE_TASK_ORDERS, 1).await?, 10, 0).await?;
    let what = format!("  a batch of 10 out of {LARGE_TASK_ORDERS} that close together, per order");
    figures.extend([first, gas("gas_respond_10_of_150_per_order", what, large_task)]);
    Ok(figures)
}

/// The same with silent operators. The first batch of an era stores them, later ones reuse that.
async fn silent_batches(market: &QuorumMarket) -> Result<Vec<Figure>> {
    let mut figures = Vec::new();
    for (name, time) in [
        ("gas_respond_10_20_silent_first_per_order", "first time"),
        ("gas_respond_10_20_silent_per_order", "not for the first time"),
    ] {
        let gas_per_order = respond(market, &market.orders(10, 3).await?, 10, SILENT).await?;
        let what = format!("  a batch of 10 with {SILENT} operators silent {time}, per order");
        figures.push(gas(name, what, gas_per_order));
    }
    Ok(figures)
}

/// Gas per order of a batch with the first `count` orders of a task.
async fn respond(market: &QuorumMarket, task: &[OrderId], count: usize, silent: u32) -> Result<u64> {
    let match_results = MatchResults::honest(market.net.anvil.provider(), &market.net.book, task).await?;
    let mut call = market.batch(&match_results, silent).await?;
    call.matches.truncate(count);
    let receipt = market.send(market.net.book.match_task_manager, call).await?;
    let responded = receipt.decoded_log::<IMatchTaskManager::BatchResponded>().context("no batch")?;
    ensure!(responded.matched == U256::from(count), "{} of {count} matched", responded.matched);
    Ok(receipt.gas_used / count as u64)
}

/// Gas of `resolve` for an order with many bids, and of `challenge` for a wrong match of such an order.
async fn orders_with_many_bids(market: &QuorumMarket) -> Result<Vec<Figure>> {
    let resolve = async |order: OrderId| {
        let call = IOrderBook::resolveCall { order: order.into() };
        anyhow::Ok(market.send(market.net.book.order_book, call).await?.gas_used)
    };
    resolve(market.orders(1, 3).await?[0]).await?;
    let mut figures = Vec::new();
    for BidCount { bids, resolved, pending, confirmed } in BID_COUNTS {
        let mut add = |name, what, spent| figures.push(gas(name, what, spent));
        let spent = resolve(market.order_with_bids(bids).await?).await?;
        add(resolved, format!("resolve an order of {bids} bids by a keeper, lease included"), spent);
        let spent = challenge(market, bids, false).await?;
        add(pending, format!("challenge a wrong match of {bids} bids, the right lease included"), spent);
        let spent = challenge(market, bids, true).await?;
        add(confirmed, format!("  once its lease is confirmed: {bids} bids"), spent);
    }
    Ok(figures)
}

/// Gas of a challenge to a wrong match that a quorum signed, before or after the provider confirmed the lease.
async fn challenge(market: &QuorumMarket, bids: usize, confirmed: bool) -> Result<u64> {
    let (order, tasks) = (market.order_with_bids(bids).await?, market.net.book.match_task_manager);
    let match_results = MatchResults::lying(market.net.anvil.provider(), &market.net.book, &[order]).await?;
    let wrong = market.batch(&match_results, 0).await?;
    let winner = Bid(wrong.matches[0].bid).provider();
    let call = quorum_market::challenge_of(order, &market.send(tasks, wrong).await?)?;
    if confirmed {
        market.confirm(order, winner).await?;
    }
    let receipt = market.send(tasks, call).await?;
    let proven = receipt.decoded_log::<IMatchTaskManager::MatchProvenWrong>().context("not proven")?;
    ensure!(proven.amended != confirmed, "a pending lease goes to the right bid, a confirmed one stands");
    Ok(receipt.gas_used)
}
