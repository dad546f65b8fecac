//! A contract gets prices from four nodes. One answers wrongly and is unpaid; then it reveals falsely and is slashed.

use std::collections::BTreeSet;

use alloy::primitives::{B256, I256, U256};
use anyhow::{Context as _, Result, ensure};
use iono_bindings::IFunctionBook::{self, BudgetChanged, CallsSettled, Published};
use iono_bindings::IFunctionJudge::NodeSlashed;
use iono_bindings::{BudgetKey, IEscrow};
use iono_rounds::{Body, Domain, NodeResult, Reveal, Signed, sign};
use iono_testkit::balances;
use serde::Serialize;

use super::consumer::Consumer;
use super::{FunctionNetwork, PRICE};
use crate::cli::{field, text};
use crate::market::TEST_TIMEOUT;
use crate::network::DOLLAR;

/// The node that lies.
const LIAR: usize = 3;
/// Of each kind.
const CALLS: u64 = 10;

/// What has happened.
#[derive(Debug, Clone, Default, Serialize)]
pub struct FunctionFigures {
    /// By the contract and over HTTP.
    pub function_calls: u64,
    /// Those without the server's price.
    pub function_wrong_results: u64,
    /// Those for which the node with the wrong price was paid.
    pub function_wrong_nodes_paid: u64,
    /// Slashes of that node.
    pub function_liars_slashed: u64,
    /// Slashes of the others.
    pub function_honest_slashed: u64,
    /// Difference between the book's money and all that it owes, and the same for the escrow.
    pub function_wei_unaccounted: u128,
}

/// Runs on a network with four providers. `report` gets who did what, and a note.
///
/// # Errors
/// When a step fails.
pub async fn run(net: &FunctionNetwork, report: &mut dyn FnMut(&str, &str, &str)) -> Result<FunctionFigures> {
    for provider in &net.providers {
        provider.as_owner(&["pledge", "on"]).await?;
    }
    // At this price, ten calls over HTTP are worth the gas of a settlement.
    let function =
        net.deploy_container("price", "fee: 10%\nprices: {validation: 0.4}\n", &[0, 0, 0, 7]).await?;
    report("owner", "deploy a function with four nodes", "the fourth adds 7 to each price");
    let (consumer, mut figures) = (net.consumer(function).await?, FunctionFigures::default());
    let mut calls = Vec::new();
    for _ in 0..CALLS {
        calls.push(consumer.ask("ETH").await?.0.call);
    }
    for call in calls {
        count(net, &consumer, call, &mut figures).await?;
    }
    report(
        "contract",
        "request ten prices, and get its callbacks",
        &format!("{} wrong", figures.function_wrong_results),
    );
    for _ in 0..CALLS {
        let result = net.run(&["fn", "call", "price", "ETH"]).await?;
        figures.function_calls += 1;
        figures.function_wrong_results +=
            u64::from(text(&result, "/output")? != B256::from(U256::from(PRICE)).to_string());
        let paid = field(&result, "/paid")?.as_array().context("no list of paid providers")?;
        figures.function_wrong_nodes_paid += u64::from(paid.contains(&net.providers[LIAR].id.into()));
    }
    report(
        "owner",
        "call ten times over HTTP",
        &format!("the fourth node was paid for {} of 20", figures.function_wrong_nodes_paid),
    );

    let call = consumer.ask("ETH").await?.0.call;
    reveal_falsely(net, function, call).await?;
    let (slashed, _) = net.until(TEST_TIMEOUT, |_: &NodeSlashed| true).await?;
    count(net, &consumer, call, &mut figures).await?;
    report(
        "node 4",
        "reveal what it has not committed to",
        &format!("slashed by {}%", slashed.bp / U256::from(100)),
    );

    net.run(&["fn", "close", "price"]).await?;
    for node in 0..LIAR {
        net.until(TEST_TIMEOUT, |settled: &CallsSettled| {
            settled.node == U256::from(node) && !settled.amount.is_zero()
        })
        .await?;
    }
    let held = unaccounted(net, function).await?;
    net.network.anvil.advance(3 * iono_time::DAY).await?;
    let closed = net.run(&["fn", "close", "price"]).await?;
    ensure!(text(&closed, "/remaining")? == "0", "{closed}");
    report(
        "owner",
        "close; nodes collect, and the rest comes back",
        &format!("{} dollars", text(&closed, "/withdrawn")?),
    );
    for (slashed, _) in net.events::<NodeSlashed>().await? {
        let is_liar = slashed.provider == U256::from(net.providers[LIAR].id) && !slashed.tokens.is_zero();
        *if is_liar { &mut figures.function_liars_slashed } else { &mut figures.function_honest_slashed } +=
            1;
    }
    Ok(FunctionFigures { function_wei_unaccounted: held + unaccounted(net, function).await?, ..figures })
}

async fn count(
    net: &FunctionNetwork,
    consumer: &Consumer,
    call: B256,
    figures: &mut FunctionFigures,
) -> Result<()> {
    let (ended, _) = net.ended(call).await?;
    figures.function_calls += 1;
    figures.function_wrong_results += u64::from(consumer.price(call).await? != I256::try_from(PRICE)?);
    figures.function_wrong_nodes_paid += u64::from(ended.report.paid >> LIAR & 1);
    Ok(())
}

/// No provider's program does this, so the message is made here with its hot key, and posted on the chain.
async fn reveal_falsely(net: &FunctionNetwork, function: B256, call: B256) -> Result<()> {
    let (book, liar) = (&net.network.book, &net.providers[LIAR]);
    let at = book.function_book.context("no FunctionBook")?;
    let answer =
        NodeResult { is_error: false, output: B256::from(U256::from(PRICE)).0.into(), units: 1, requests: 1 };
    let salt = B256::random();
    let body = Body::Reveal(Reveal {
        commitment: B256::random(),
        app_salt: salt,
        node_salt: salt,
        answer,
        list: vec![B256::ZERO; 4],
    });
    let signature = sign(&liar.hot_key, body.digest(&Domain::new(book.chain_id, at), call));
    let messages = postcard::to_vec(&vec![Signed { from: LIAR, body, signature }])?;
    let contract = IFunctionBook::new(at, net.network.anvil.signing(&liar.owner_key));
    ensure!(
        contract.post(function, call, messages.into()).send().await?.get_receipt().await?.status(),
        "the post failed"
    );
    Ok(())
}

/// For a market with this one function.
///
/// # Errors
/// When the chain does not answer.
pub async fn unaccounted(net: &FunctionNetwork, function: B256) -> Result<u128> {
    let (addresses, chain) = (&net.network.book, net.network.anvil.provider());
    let book = IFunctionBook::new(addresses.function_book.context("no FunctionBook")?, chain);
    let block = alloy::providers::Provider::get_block_number(chain).await?.into();
    let mut owed = book.functionOf(function).block(block).call().await?.earned;
    let changes = net.events::<BudgetChanged>().await?;
    for (payer, caller, kind) in
        changes.iter().map(|(e, _)| (e.payer, e.caller, e.kind)).collect::<BTreeSet<_>>()
    {
        let budget =
            book.budgetOf(BudgetKey { id: function, payer, caller, kind }).block(block).call().await?;
        owed += budget.balance + budget.reserved;
    }
    for (published, _) in net.events::<Published>().await? {
        owed += book
            .versionOf(published.version)
            .block(block)
            .call()
            .await?
            .nodes
            .iter()
            .map(|node| node.earned)
            .sum::<u128>();
    }
    let (wallet, escrow) = (book.wallet().call().await?, IEscrow::new(addresses.escrow, chain));
    let held = escrow.balanceOf(wallet, U256::from(DOLLAR)).block(block).call().await?;
    let of_escrow = balances::read(chain, addresses, DOLLAR).await?.unaccounted().unsigned_abs();
    Ok(held.abs_diff(U256::from(owed)).saturating_to::<u128>() + of_escrow)
}
