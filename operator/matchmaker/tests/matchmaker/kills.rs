//! The real binary on a real chain, killed at every fail-point and started again: afterwards there is one match,
//! one lease, and one fee.

use iono_primitives::{LeaseState, OrderState};
use serde_json::json;

use crate::support::quorum::{LONG_QUORUM_WAIT, Quorum};
use crate::support::{KeeperMarket, TEST_TIMEOUT};

/// Fail-points that are reached when one order is resolved. The others need a re-org, a raised fee, an unconfirmed
/// lease or a quorum, and have separate tests.
const POINTS: [&str; 14] = [
    "matchmaker.started",
    "chain.before_apply",
    "chain.after_apply",
    "matchmaker.before_commit",
    "matchmaker.after_commit",
    "matchmaker.before_resolve",
    "chain.before_journal",
    "chain.after_journal",
    "chain.before_send",
    "chain.after_send",
    "chain.before_mined",
    "chain.after_mined",
    "matchmaker.after_resolve",
    "chain.before_final",
];

fn record(point: &str, found: serde_json::Value) {
    iono_testkit::faults::record("matchmaker", point, &found).unwrap();
}

#[tokio::test]
async fn killed_while_a_reorg_is_rolled_back() {
    let market = KeeperMarket::new().await;
    let keeper = market.keeper(10, None, "").await;
    let order = market.order().await;
    let mut victim = keeper.start(Some("chain.before_rollback"));
    keeper.instance.until_ready(&mut victim).await.unwrap();
    market.mine_until_resolved(order).await;
    market.net.anvil.mine(1).await.unwrap();
    keeper.until_followed(market.head().await).await;
    market.net.anvil.reorg(3).await.unwrap();
    victim.wait_killed(TEST_TIMEOUT).await.unwrap();

    let daemon = keeper.run().await;
    market.mine_until_resolved(order).await;
    assert_eq!(market.order_state(order).await, OrderState::Matched, "{}", daemon.logs());
    let (matches, leases) = market.matches(order).await;
    assert_eq!((matches, leases), (1, 1));
    record("chain.before_rollback", json!({ "matches": matches, "leases": leases }));
}

#[tokio::test]
async fn killed_while_the_fee_is_raised() {
    use alloy::providers::ext::AnvilApi as _;
    let market = KeeperMarket::new().await;
    let keeper = market.keeper(10, None, "").await;
    keeper.instance.configure("chain.sender.bump_after_s = 1").unwrap();
    let order = market.order().await;
    market.net.anvil.mine(2).await.unwrap();
    let anvil = market.net.anvil.provider();
    anvil.anvil_set_auto_mine(false).await.unwrap();
    let mut victim = keeper.start(Some("chain.before_replace"));
    victim.wait_killed(TEST_TIMEOUT).await.unwrap();

    let _daemon = keeper.run().await;
    anvil.anvil_set_auto_mine(true).await.unwrap();
    market.mine_until_resolved(order).await;
    assert_eq!(market.order_state(order).await, OrderState::Matched);
    let (matches, leases) = market.matches(order).await;
    assert_eq!((matches, leases), (1, 1));
    record("chain.before_replace", json!({ "matches": matches, "leases": leases }));
}

#[tokio::test]
async fn killed_while_a_lease_expires() {
    let market = KeeperMarket::new().await;
    let keeper = market.keeper(10, None, "[keeper]\nexpire_leases = true\n").await;
    for point in ["matchmaker.before_expire", "matchmaker.after_expire"] {
        let order = market.order().await;
        let mut victim = keeper.start(Some(point));
        keeper.instance.until_ready(&mut victim).await.unwrap();
        market.mine_until_resolved(order).await;
        market.net.anvil.advance(120).await.unwrap(); // beyond the confirmation window
        market.net.anvil.mine(1).await.unwrap();
        victim.wait_killed(TEST_TIMEOUT).await.unwrap();

        let mut daemon = keeper.run().await;
        market.net.anvil.mine(1).await.unwrap();
        let closed = iono_testkit::eventually("the lease is closed", TEST_TIMEOUT, || async {
            (market.lease_state(order).await == LeaseState::Closed).then_some(())
        });
        closed.await.unwrap_or_else(|error| panic!("{point}: {error}\n{}", daemon.logs()));
        daemon.terminate(TEST_TIMEOUT).await.unwrap();
        record(point, json!({ "leases_closed": market.closes(order).await }));
        // The provider was penalised for the unconfirmed lease and cannot bid before it has staked again.
        if point == "matchmaker.before_expire" {
            market.restake().await;
        }
    }
}

/// Fail-points of the aggregator; afterwards the order has one lease, and the operator has not signed two roots.
#[tokio::test]
async fn killed_while_it_signs_and_submits() {
    // The only operator of a set is always the aggregator.
    let quorum = Quorum::new(1, LONG_QUORUM_WAIT).await;
    let operator = &quorum.operators[0];
    for point in ["before_sign", "after_sign", "before_submit", "after_submit"] {
        let point = format!("matchmaker.{point}");
        let order = quorum.order().await;
        let mut victim = operator.keeper.start(Some(&point));
        quorum.mine_until_seed(order).await;
        victim.wait_killed(TEST_TIMEOUT).await.unwrap_or_else(|error| panic!("{point}: {error:#}"));
        let mut daemon = operator.keeper.run().await;
        quorum.mine_until_matched(order).await;
        let (matches, leases) = quorum.market.matches(order).await;
        assert_eq!((matches, leases), (1, 1), "{point}");
        let slashed = quorum.is_ejected(1).await;
        assert!(!slashed, "{point}");
        daemon.terminate(TEST_TIMEOUT).await.unwrap();
        record(&point, json!({ "matches": matches, "leases": leases, "slashed": slashed }));
    }
    assert_eq!(quorum.matched_by_batches().await, 4, "none had to be resolved");
}

/// Fail-points of an operator that sends its share to the aggregator.
#[tokio::test]
async fn killed_while_it_sends_its_share() {
    let quorum = Quorum::new(2, LONG_QUORUM_WAIT).await;
    for point in ["before_share", "after_share"] {
        let point = format!("matchmaker.{point}");
        let order = quorum.order().await;
        // Both must sign; the operator with the second turn sends its share to the one with the first.
        let turns = quorum.turns(order).await;
        let (first, second) = (turns[0] as usize - 1, turns[1] as usize - 1);
        let mut aggregator = quorum.operators[first].keeper.run().await;
        let mut victim = quorum.operators[second].keeper.start(Some(&point));
        quorum.mine_until_seed(order).await;
        victim.wait_killed(TEST_TIMEOUT).await.unwrap_or_else(|error| panic!("{point}: {error:#}"));
        let mut again = quorum.operators[second].keeper.run().await;
        quorum.mine_until_matched(order).await;
        let (matches, leases) = quorum.market.matches(order).await;
        assert_eq!((matches, leases), (1, 1), "{point}");
        quorum.nobody_is_punished(1..=2).await;
        aggregator.terminate(TEST_TIMEOUT).await.unwrap();
        again.terminate(TEST_TIMEOUT).await.unwrap();
        record(&point, json!({ "matches": matches, "leases": leases }));
    }
    assert_eq!(quorum.matched_by_batches().await, 2, "none had to be resolved");
}

#[tokio::test]
async fn an_unknown_fail_point_is_refused() {
    let market = KeeperMarket::new().await;
    let keeper = market.keeper(10, None, "").await;
    let mut daemon = keeper.start(Some("matchmaker.typo"));
    assert_eq!(daemon.wait(TEST_TIMEOUT).await.unwrap().code(), Some(1));
    assert!(daemon.logs().contains("names no fail-point of this daemon"), "{}", daemon.logs());
}

#[tokio::test]
async fn a_panic_of_a_task_is_a_failure() {
    let market = KeeperMarket::new().await;
    let mut daemon = market.keeper(10, None, "").await.start(Some("panic:follower"));
    assert_eq!(daemon.wait(TEST_TIMEOUT).await.unwrap().code(), Some(1), "{}", daemon.logs());
    assert!(daemon.logs().contains("the task `follower` panicked"), "{}", daemon.logs());
}

mod smoke {
    use super::*;

    #[tokio::test]
    async fn one_lease_and_one_fee_after_every_kill() {
        let market = KeeperMarket::new().await;
        let keeper = market.keeper(10, None, "").await;
        let mut fee = None;
        for (round, point) in POINTS.into_iter().enumerate() {
            let order = market.order().await;
            let before = market.earned(keeper.key.address()).await;
            market.mine_until_killed(&keeper, point).await;

            let mut daemon = keeper.run().await;
            market.mine_until_resolved(order).await;
            market.net.anvil.mine(8).await.unwrap();
            keeper.until_followed(market.head().await).await;
            assert_eq!(market.order_state(order).await, OrderState::Matched, "{point}");
            assert_eq!(market.matches(order).await, (1, 1), "{point}");
            assert_eq!(market.lease_state(order).await, LeaseState::Pending, "{point}");
            let earned = market.earned(keeper.key.address()).await - before;
            assert!(earned > 0 && *fee.get_or_insert(earned) == earned, "{point}: {earned} after {fee:?}");
            assert_eq!(market.earned(keeper.key.address()).await, earned * (round as u64 + 1), "{point}");
            assert!(daemon.terminate(TEST_TIMEOUT).await.unwrap().success(), "{point}: {}", daemon.logs());
            let (matches, leases) = market.matches(order).await;
            record(
                point,
                json!({ "matches": matches, "leases": leases, "fees_paid": earned / fee.unwrap_or(1) }),
            );
        }
    }

    #[tokio::test]
    async fn every_fail_point_has_a_test() {
        let output = tokio::process::Command::new(env!("CARGO_BIN_EXE_matchmaker"))
            .args(["run", "--list-failpoints", "--json"])
            .output()
            .await
            .unwrap();
        let mut listed: Vec<String> = serde_json::from_slice(&output.stdout).unwrap();
        let tested_separately = [
            "matchmaker.before_sign",
            "matchmaker.after_sign",
            "matchmaker.before_share",
            "matchmaker.after_share",
            "matchmaker.before_submit",
            "matchmaker.after_submit",
            "matchmaker.before_seed",
            "matchmaker.after_seed",
            "chain.before_rollback",
            "chain.before_replace",
            "matchmaker.before_expire",
            "matchmaker.after_expire",
        ];
        let mut tested: Vec<_> = POINTS.into_iter().chain(tested_separately).map(str::to_owned).collect();
        listed.sort();
        tested.sort();
        assert_eq!(listed, tested);
    }
}
