//! The real binary on a real chain, killed at every fail-point and started again: each slot has one report, and tenants
//! get the price of downtime back.

#![allow(clippy::unwrap_used, missing_docs)]

mod support;

use std::sync::Arc;

use alloy::primitives::U256;
use iono_bindings::{IERC20, IEraManager, ILicenseRewards, IProviderRegistry, IStakeRewards, enums};
use iono_bls::SecretKey;
use iono_challenge::Outcome;
use iono_primitives::LeaseId;
use iono_slots::{now, sleep_until};
use iono_testkit::slark_quorum::result;
use iono_testkit::{Devnet, ProviderSetup, Refund, SlarkQuorum, events, eventually};
use serde_json::json;
use support::provider::{Behaviour, TestProvider};
use support::{Market, Node, SLOT, TIMEOUT};

/// Reached at the start, and when the operator commits to its secrets.
const START: [&str; 5] = [
    "slark.started",
    "slark.before_commit",
    "slark.after_commit",
    "slark.before_anchor",
    "slark.after_anchor",
];
/// Reached in this sequence within one slot and the turns after it.
const SLOT_POINTS: [&str; 7] = [
    "slark.before_question",
    "slark.after_question",
    "slark.before_ballot",
    "slark.before_sign",
    "slark.after_sign",
    "slark.before_report",
    "slark.after_report",
];
/// Reached once the holdback of a slot of downtime is over.
const SETTLEMENT: [&str; 2] = ["slark.before_settle", "slark.after_settle"];
/// Reached in this sequence after an era.
const ERA_POINTS: [&str; 4] =
    ["slark.before_close", "slark.after_close", "slark.after_apply", "slark.after_claim"];
/// Seconds after which a lease's time is settled: a slot, and time for its report.
const HOLDBACK: u64 = 2 * SLOT;

/// By a re-organisation, in a chain with a block each second.
const REPLACED_BLOCKS: u64 = 5;

async fn kill_at(node: &Node, points: &[&str]) {
    for point in points {
        let mut victim = node.start(Some(point));
        victim.wait_killed(TIMEOUT).await.unwrap_or_else(|error| panic!("{point}: {error:#}"));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn one_report_and_one_refund_after_every_kill() {
    let market = Arc::new(Market::new(HOLDBACK).await);
    let honest = TestProvider::register(&market, Behaviour::Honest).await;
    let silent = TestProvider::register(&market, Behaviour::Silent).await;
    let node = market.node(1).await;
    kill_at(&node, &START).await;
    market.begin().await;
    let lease = market.net.rent(&market.net.anvil.key(4), &silent.hot, "0.1", 1).await.unwrap();

    // After the questions of the present slot.
    let slot = market.next_slot();
    sleep_until(market.deployment.slots.start(slot) - SLOT / 3).await;
    kill_at(&node, &SLOT_POINTS).await;
    let mut daemon = node.start(None);
    let report = market.until_reported(slot, std::slice::from_ref(&daemon)).await;
    let outcome_of = |provider: &TestProvider| {
        let result = report.results.iter().find(|result| result.provider == provider.id);
        result.map(|result| result.outcome)
    };
    // No process lived through the whole slot, so each has continued with what the others saw.
    assert_eq!(outcome_of(&silent), Some(Outcome::Down), "{}", daemon.logs());
    // On a busy machine the question may come too late.
    assert_ne!(outcome_of(&honest), Some(Outcome::Down), "{}", daemon.logs());
    daemon.terminate(TIMEOUT).await.unwrap();

    kill_at(&node, &SETTLEMENT).await;
    let daemon = node.start(None);
    let refunded = eventually("the right refund", TIMEOUT, || is_refunded(&market, &silent, lease)).await;
    refunded.unwrap_or_else(|error| panic!("{error}\n{}", daemon.logs()));
    for point in [&START[..], &SLOT_POINTS, &SETTLEMENT].concat() {
        let found = json!({ "reports": 1, "refunded": true });
        iono_testkit::faults::record("slark", point, &found).unwrap();
    }
}

/// Whether the tenant of a lease got back exactly the price of the downtime that was reported.
async fn is_refunded(market: &Market, provider: &TestProvider, lease: LeaseId) -> Option<()> {
    let (chain, book) = (market.net.anvil.provider(), market.deployment.lease_book);
    let down = market.down_slots(provider.id).await?;
    let refund = Refund::check(chain, book, lease.0, &down, SLOT).await.ok()?;
    (refund.seconds > 0 && !refund.amount.is_zero()).then_some(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reorg_of_the_first_block_begins_the_slot_again() {
    let market = Arc::new(Market::new(3_600).await);
    TestProvider::register(&market, Behaviour::Silent).await;
    let node = market.node(1).await;
    let daemon = node.start(None);
    market.until_committed(&node, &daemon).await;
    market.begin().await;
    let mut slot = market.next_slot();
    // The replaced blocks must not include the first one after the change of the clock: Anvil would undo it.
    if market.deployment.slots.start(slot) < now() + 2 * REPLACED_BLOCKS {
        slot += 1;
    }
    let (plan, _) = market.until_planned(slot).await;
    let path = format!("/v1/slots/{slot}");
    let begun = eventually("the slot", TIMEOUT, || async {
        (node.get(&path).await?["seed"] == plan.seed.to_string()).then_some(())
    });
    begun.await.unwrap_or_else(|error| panic!("{error}\n{}", daemon.logs()));
    market.net.anvil.reorg(REPLACED_BLOCKS).await.unwrap();
    let (again, _) = market.until_planned(slot).await;
    assert_ne!(again.seed, plan.seed);
    let report = market.until_reported(slot, &[daemon]).await;
    assert_eq!(report.seed, again.seed);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_era_is_paid_once_after_every_kill() {
    let market = Market::on(Devnet::start().await.unwrap()).await;
    let (net, node) = (&market.net, market.node(1).await);
    let (book, chain, owner) = (&net.book, net.anvil.provider(), net.anvil.key(1));
    let provider = net.provider(&ProviderSetup::new(owner.clone(), net.anvil.key(2))).await.unwrap().into();
    let promote = IProviderRegistry::setTrustTierCall { provider, tier: U256::ONE };
    net.send(&net.admin(), book.provider_registry, promote).await.unwrap();
    let pay = IStakeRewards::setAutoClaimCall { provider, mode: enums::auto_claim::PAY };
    net.send(&owner, book.stake_rewards.unwrap(), pay).await.unwrap();
    net.send(&node.owner, book.license_rewards.unwrap(), ILicenseRewards::chooseCall { provider })
        .await
        .unwrap();
    let quorum = SlarkQuorum::begin(net, vec![SecretKey::derive(&[1; 32])]).await.unwrap();
    for _ in 0..24 {
        quorum.end_slot(&[result(1, Outcome::Verified)]).await.unwrap();
    }

    kill_at(&node, &ERA_POINTS).await;
    let daemon = node.start(None);
    let spon = IERC20::new(book.spon, chain);
    // Ten-thousandths of a SPON; a claim is rounded down.
    let balance = async |account| {
        Some(spon.balanceOf(account).call().await.ok()?.to::<u128>().div_ceil(10_u128.pow(14)))
    };
    let paid = async || balance(node.owner.address()).await.filter(|paid| *paid != 0);
    let paid = eventually("the claims", TIMEOUT, paid)
        .await
        .unwrap_or_else(|error| panic!("{error}\n{}", daemon.logs()));
    assert_eq!(paid, 1_728_000, "a fifth of the licenses' 864 SPON");
    assert_eq!(balance(owner.address()).await, Some(16_928), "23 hours × 16 units × 0.002 SPON × 2.3");
    let closed = events::all::<IEraManager::EraClosed>(chain, book.era_manager.unwrap()).await.unwrap();
    assert_eq!(closed.len(), 1);
    let published = node.get("/v1/eras/latest").await.unwrap();
    assert_eq!(published["summary"]["root"], closed[0].event.summary.root.to_string());
    let status = &node.json("status").await["closed_era"];
    assert_eq!((&status["applied"], &status["earned"]), (&json!(2), &json!("864")));
    // It signs nothing but the era that is due.
    let request =
        reqwest::Client::new().post(format!("{}/v1/eras", node.endpoint)).json(&closed[0].event.summary);
    assert_eq!(request.send().await.unwrap().status(), 404);
    for point in ERA_POINTS {
        iono_testkit::faults::record("slark", point, &json!({ "eras_closed": 1, "paid": true })).unwrap();
    }
}

#[tokio::test]
async fn every_fail_point_has_a_test() {
    let mut slark = tokio::process::Command::new(env!("CARGO_BIN_EXE_slark"));
    let output = slark.args(["run", "--list-failpoints", "--json"]).output().await.unwrap();
    let mut listed: Vec<String> = serde_json::from_slice(&output.stdout).unwrap();
    // Those of the sender and the follower are tested with the matchmaker.
    listed.retain(|point| point.starts_with("slark."));
    let mut tested: Vec<_> = [&START[..], &SLOT_POINTS, &SETTLEMENT, &ERA_POINTS].concat();
    listed.sort();
    tested.sort_unstable();
    assert_eq!(listed, tested);
}
