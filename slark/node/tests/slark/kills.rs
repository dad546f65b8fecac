//! The real binary on a real chain, killed at every fail-point and started again: each slot has one report, and tenants
//! get the price of downtime back.

use std::assert_matches;

use alloy::primitives::U256;
use alloy::providers::Provider as _;
use iono_bindings::{IERC20, IEraManager, ILicenseRewards, IProviderRegistry, IStakeRewards, enums};
use iono_bls::SecretKey;
use iono_challenge::Outcome;
use iono_primitives::LeaseId;
use iono_testkit::slark_quorum::result;
use iono_testkit::{ProviderSetup, Refund, SlarkQuorum, events, eventually};
use serde_json::json;

use crate::support::provider::{Behaviour, ScriptedProver};
use crate::support::slot::Slot;
use crate::support::{Market, Node, TEST_TIMEOUT};

/// Reached at the start, and when the operator commits to its secrets.
const START: [&str; 5] = [
    "slark.started",
    "slark.before_commit",
    "slark.after_commit",
    "slark.before_anchor",
    "slark.after_anchor",
];
/// Reached within a slot.
const QUESTION: [&str; 2] = ["slark.before_question", "slark.after_question"];
/// Reached in this sequence after a slot.
const REPORT: [&str; 5] = [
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

async fn kill_at(node: &Node, points: &[&str]) {
    for point in points {
        let mut victim = node.start(Some(point));
        victim.wait_killed(TEST_TIMEOUT).await.unwrap_or_else(|error| panic!("{point}: {error:#}"));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn one_report_and_one_refund_after_every_kill() {
    let market = Market::new().await;
    let honest = ScriptedProver::register(&market, Behaviour::Honest).await;
    let silent = ScriptedProver::register(&market, Behaviour::Silent).await;
    let node = market.node(1).await;
    kill_at(&node, &START).await;
    let number = market.next_era().await;
    let lease = market.net.rent(&market.net.anvil.key(4), &silent.hot, "0.1", 3).await.unwrap();

    // No process lives through the whole slot, so each has to continue with what the others saw.
    let slot = Slot::present(&market, std::slice::from_ref(&node)).await;
    tokio::join!(slot.pass_secrets(&[]), kill_at(&node, &QUESTION));
    for third in 0..3 {
        let mut daemons = [node.start(None)];
        slot.pass_third(third, &daemons).await;
        daemons[0].kill().await.unwrap();
    }
    market.next_slot().await;
    kill_at(&node, &REPORT).await;
    let report = market.until_reported(number, &[]).await;
    assert_eq!(report.outcome_of(silent.id), Some(Outcome::Down), "{report:?}");
    // A busy machine may prove too little.
    assert_matches!(report.outcome_of(honest.id), Some(Outcome::Verified | Outcome::Failed), "{report:?}");

    assert_eq!(market.deployment.holdback.as_secs(), market.deployment.slots.length());
    market.next_slot().await;
    kill_at(&node, &SETTLEMENT).await;
    let mut daemons = [node.start(None)];
    daemons[0].logged("the slot begins", TEST_TIMEOUT).await.unwrap();
    let logs = daemons[0].logs();
    assert!(logs.contains("continuing from a snapshot") && !logs.contains("is ignored"), "{logs}");
    market.until_reported(number + 1, &daemons).await;
    market.until("the right refund", &daemons, async || is_refunded(&market, &silent, lease).await).await;
    assert!(daemons[0].terminate(TEST_TIMEOUT).await.unwrap().success());
    assert_eq!(market.reports().await.unwrap().iter().filter(|report| report.slot == number).count(), 1);
    for point in [&START[..], &QUESTION, &REPORT, &SETTLEMENT].concat() {
        let found = json!({ "reports": 1, "refunded": true });
        iono_testkit::faults::record("slark", point, &found).unwrap();
    }
}

/// Whether the tenant of a lease got back exactly the price of the downtime that was reported.
async fn is_refunded(market: &Market, provider: &ScriptedProver, lease: LeaseId) -> Option<()> {
    let (chain, book) = (market.net.anvil.provider(), market.deployment.lease_book);
    let down = market.down_slots(provider.id).await?;
    let refund = Refund::check(chain, book, lease.0, &down, market.deployment.slots.length()).await.ok()?;
    (refund.seconds > 0 && !refund.amount.is_zero()).then_some(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reorg_of_the_first_block_begins_the_slot_again() {
    let market = Market::new().await;
    ScriptedProver::register(&market, Behaviour::Silent).await;
    let (anvil, node) = (&market.net.anvil, market.node(1).await);
    let daemons = [node.start(None)];
    market.until_committed(&node, &daemons[0]).await;
    anvil.mine(1).await.unwrap();
    let before = anvil.provider().get_block_number().await.unwrap();
    let slot = market.next_era().await;
    let until_begun = async || {
        let (seed, path) = (market.until_planned(slot).await.0.seed, format!("/v1/slots/{slot}"));
        let has_begun = async || (node.get(&path).await?["seed"] == seed.to_string()).then_some(seed);
        market.until("the slot", &daemons, has_begun).await
    };
    let first = until_begun().await;
    // No transaction may be mined while Anvil replaces the blocks.
    daemons[0].logged("keep-alive", TEST_TIMEOUT).await.unwrap();
    anvil.reorg(anvil.provider().get_block_number().await.unwrap() - before).await.unwrap();
    // Anvil has undone the change of its clock as well.
    anvil.set_time(market.deployment.slots.times(slot).answers_at).await.unwrap();
    let again = until_begun().await;
    assert_ne!(again, first);
    market.next_slot().await;
    let report = market.until_reported(slot, &daemons).await;
    assert_eq!(report.seed, again);
}

#[tokio::test]
async fn a_panic_of_a_task_is_a_failure() {
    let market = Market::new().await;
    let mut daemon = market.node(1).await.start(Some("panic:follower"));
    assert_eq!(daemon.wait(TEST_TIMEOUT).await.unwrap().code(), Some(1), "{}", daemon.logs());
    assert!(daemon.logs().contains("the task `follower` panicked"), "{}", daemon.logs());
}

mod smoke {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn an_era_is_paid_once_after_every_kill() {
        let market = Market::new().await;
        let net = &market.net;
        let node = market.node(1).await;
        let book = &net.book;
        let chain = net.anvil.provider();
        let owner = net.anvil.key(1);
        let provider =
            net.provider(&ProviderSetup::new(owner.clone(), net.anvil.key(2))).await.unwrap().into();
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
        let tips = 3 * 8_640;
        let paid = async || balance(node.owner.address()).await.filter(|paid| *paid > tips);
        let paid = eventually("the claims", TEST_TIMEOUT, paid)
            .await
            .unwrap_or_else(|error| panic!("{error}\n{}", daemon.logs()));
        assert_eq!(paid - tips, 1_722_816, "a fifth of what the tips leave of the licenses' 864 SPON");
        assert_eq!(balance(owner.address()).await, Some(16_928), "23 hours × 16 units × 0.002 SPON × 2.3");
        let closed = events::all::<IEraManager::EraClosed>(chain, book.era_manager.unwrap()).await.unwrap();
        assert_eq!(closed.len(), 1);
        let published =
            eventually("the records", TEST_TIMEOUT, || node.get("/v1/eras/latest")).await.unwrap();
        assert_eq!(published["summary"]["root"], closed[0].event.summary.root.to_string());
        let status = &node.json("status").await["closed_era"];
        assert_eq!((&status["applied"], &status["earned"]), (&json!(2), &json!("861.408")));
        // It signs nothing but the era that is due.
        let request = iono_testkit::http::client()
            .post(format!("{}/v1/eras", node.endpoint))
            .json(&closed[0].event.summary);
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
        let mut tested: Vec<_> = [&START[..], &QUESTION, &REPORT, &SETTLEMENT, &ERA_POINTS].concat();
        listed.sort();
        tested.sort_unstable();
        assert_eq!(listed, tested);
    }
}
