//! The scenario of a matching quorum with faults: of seven operators one is killed and one signs a false result.
//! The others go on matching, and the false share costs its signer half of its stake. The demo shows it, and a
//! test checks it with Foundry's `cast`.

use std::time::Duration;

use alloy::primitives::U256;
use anyhow::{Context, Result, ensure};
use futures::future::try_join_all;
use iono_bindings::{IMatchTaskManager, IOrderBook};
use iono_primitives::OrderId;
use iono_testkit::{events, eventually};

use crate::cli::{field, number};
use crate::operators::{Operator, STAKE};
use crate::{Iono, Network, TestProvider, http};

/// Number of operators at the start.
pub const OPERATORS: usize = 7;
/// Number of tenants that order at the same time.
pub const TENANTS: usize = 5;
/// Number of orders that each tenant makes after the faults.
const ROUNDS_AFTER_FAULTS: usize = 2;
/// Longest time that one step may take.
const TEST_TIMEOUT: Duration = Duration::from_secs(60);

/// Results of the scenario.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Outcome {
    /// Number of operators at the start.
    pub operators: u64,
    /// Number of operators that were killed or signed a false result.
    pub operators_faulty: u64,
    /// Orders that the quorum matched after the faults.
    pub matches_after_fault: u64,
    /// How many operators lost half of their stake.
    pub liars_slashed: u64,
    /// Id of the operator that signed a false result.
    pub liar: u32,
}

/// Reports a step: who, what, block and gas of its transaction, and a note.
pub type StepReporter<'a> = dyn FnMut(&str, &str, Option<(u64, u64)>, &str) + 'a;

/// Runs the scenario on a network with running providers, of which two can serve any order, and with funded
/// tenants. Each round waits until the engines are empty, since the demo's providers share one machine.
///
/// # Errors
/// When a step does not have the expected result.
pub async fn run_scenario(
    network: &Network,
    providers: &[TestProvider],
    operators: &mut [Operator],
    tenants: &[Iono],
    deploy: &[&str],
    report: &mut StepReporter<'_>,
) -> Result<Outcome> {
    let first = rent_and_close(&tenants[0], deploy).await?;
    let note = format!("order {first}, by a batch of the quorum");
    let batch = matching_batch(network, first).await?;
    report("operators", "match the first order", Some((batch.block, batch.gas)), &note);

    let (dead, liar) = (0, operators.len() - 1);
    operators[dead].matchmaker.daemon.kill().await?;
    // The honest daemon of the lying operator must not run beside its false share.
    operators[liar].matchmaker.daemon.kill().await?;
    report(&format!("operator {}", operators[dead].number), "is killed", None, "SIGKILL; its turns pass");

    let share = network.false_share(&operators[liar], OrderId(first)).await?;
    let number = operators[liar].number;
    let (chain, tasks) = (network.anvil.provider(), network.book.match_task_manager);
    let punished = || async {
        let wanted = |event: &IMatchTaskManager::OperatorPunished| event.operator == U256::from(number);
        events::last(chain, tasks, wanted).await.ok()
    };
    for operator in &operators[1..liar] {
        let status = operator.post_share(&share).await?;
        // An operator that got the share earlier may have had the liar ejected already.
        let is_refused = status == 409 || (status == 403 && punished().await.is_some());
        ensure!(is_refused, "operator {} answered {status} to a lie", operator.number);
    }
    report(&format!("operator {number}"), "signs a losing bid", None, "and shows the share to all others");
    let punished = eventually("the liar is slashed", TEST_TIMEOUT, punished).await?;
    let half = U256::from(STAKE / 2) * U256::from(10_u64.pow(18));
    ensure!(punished.event.slashed == half, "it lost {} instead of half", punished.event.slashed);
    let note = format!("operator {number} loses {} SPON and its seat", STAKE / 2);
    report("operators", "prove the lie", Some((punished.block, punished.gas)), &note);

    let before = network.matched_by_quorum().await?;
    for round in 1..=ROUNDS_AFTER_FAULTS {
        let emptied = || async {
            for provider in providers {
                if !provider.engine.objects(&provider.label, None).await.ok()?.is_empty() {
                    return None;
                }
            }
            Some(())
        };
        eventually("empty engines", TEST_TIMEOUT, emptied).await?;
        let orders = try_join_all(tenants.iter().map(|tenant| rent_and_close(tenant, deploy))).await?;
        let batch = matching_batch(network, orders[0]).await?;
        let note = format!("orders {orders:?}: every URL answered");
        report("operators", &format!("match round {round}"), Some((batch.block, batch.gas)), &note);
    }
    let matches_after_fault = network.matched_by_quorum().await? - before;
    let stopped = operators.iter().filter(|operator| operator.matchmaker.daemon.pid().is_none()).count();
    let punished = events::all::<IMatchTaskManager::OperatorPunished>(chain, tasks).await?;
    Ok(Outcome {
        operators: operators.len() as u64,
        operators_faulty: stopped as u64,
        matches_after_fault,
        liars_slashed: punished.len() as u64,
        liar: number,
    })
}

/// Deploys a container, requests its URL and closes the lease; gives the order's id.
async fn rent_and_close(tenant: &Iono, deploy: &[&str]) -> Result<u64> {
    let deployed = tenant.json(deploy).await?;
    let url = field(&deployed, "/urls/0")?.as_str().context("no URL")?.to_owned();
    let (status, body) = http::curl(&url).await?;
    ensure!(status == 200, "{url} answered {status}: {body}");
    tenant.json(&["close", &number(&deployed, "/lease")?.to_string()]).await?;
    number(&deployed, "/order")
}

/// The event of the batch that matched an order.
async fn matching_batch(
    network: &Network,
    order: u64,
) -> Result<events::MinedEvent<IMatchTaskManager::BatchResponded>> {
    let chain = network.anvil.provider();
    let matched = events::last::<IOrderBook::OrderMatched>(chain, network.book.order_book, |event| {
        event.order == U256::from(order)
    });
    let transaction = matched.await?.transaction;
    let batches =
        events::all::<IMatchTaskManager::BatchResponded>(chain, network.book.match_task_manager).await?;
    let batch = batches.into_iter().find(|batch| batch.transaction == transaction);
    batch.with_context(|| format!("order {order} was matched without the quorum"))
}
