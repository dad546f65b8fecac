//! Operators of the quorum as real processes on a real chain: in normal operation, and when some of them are dead,
//! late, without gas money or dishonest.

use alloy::primitives::U256;
use iono_bindings::{IMatchTaskManager, IOperatorRegistry, IOrderBook};
use iono_primitives::OrderState;
use iono_quorum::SignedShare;
use iono_testkit::{events, eventually};
use iono_time::DAY;
use nix::sys::signal::Signal;

use crate::support::TEST_TIMEOUT;
use crate::support::quorum::{LONG_QUORUM_WAIT, Quorum, STAKE};

/// The operator's own daemon calls `sync`.
#[tokio::test]
async fn a_delegation_adds_to_an_operators_weight() {
    let quorum = Quorum::new(1, "").await;
    let (net, operator) = (quorum.net(), U256::from(quorum.operators[0].number));
    net.delegate(&net.anvil.key(7), net.book.operator_staking, operator, 400).await.unwrap();
    net.anvil.advance(DAY).await.unwrap();
    let daemons = quorum.run().await;
    let registry = IOperatorRegistry::new(net.book.operator_registry, net.anvil.provider());
    let expected = U256::from(STAKE + 400) * U256::from(10).pow(U256::from(18));
    eventually("the new weight", TEST_TIMEOUT, || async {
        let era = registry.currentEra().call().await.ok()?;
        let weight = registry.weightAt(operator, era + U256::ONE).call().await.ok()?.weight;
        (weight == expected).then_some(())
    })
    .await
    .unwrap_or_else(|error| panic!("{error}\n{}", daemons[0].logs()));
}

/// Unless `quorum_blocks` are scaled, a keeper resolves the order after four seconds, before the grace period is over.
#[tokio::test(flavor = "multi_thread")]
async fn a_quorum_matches_on_fast_blocks_after_it_has_waited_for_a_dead_operator() {
    let quorum = Quorum::new(4, "grace_ms = 5000\n[keeper]\nquorum_blocks = 20\n").await;
    quorum.net().set_bid_blocks(64).await.unwrap();
    let match_order = async {
        let mut daemons = quorum.run().await;
        daemons[3].kill().await.unwrap();
        for daemon in &daemons[..3] {
            daemon.logged("the chain is fast", TEST_TIMEOUT).await.unwrap();
        }
        let order = quorum.market.order().await;
        quorum.wait_for_match(order, &daemons).await;
    };
    quorum.net().anvil.with_fast_blocks(match_order).await.unwrap();
    assert_eq!(quorum.matched_by_batches().await, 1);
}

#[tokio::test]
async fn orders_are_matched_though_one_is_dead_and_one_lies() {
    let quorum = Quorum::new(7, LONG_QUORUM_WAIT).await;
    let mut daemons = quorum.run().await;
    // The test itself sends the seventh operator's share.
    daemons[0].kill().await.unwrap();
    daemons[6].kill().await.unwrap();
    for round in 0..10 {
        // A hundred blocks in quick succession would make this a fast chain, whose turns are longer.
        quorum.net().anvil.advance(10).await.unwrap();
        let order = quorum.order().await;
        quorum.mine_until_seed(order).await;
        if round == 0 {
            let share = quorum.wrong_results(order).await.share(7, &quorum.operators[6].secret);
            for operator in &quorum.operators[1..6] {
                let (status, answer) = operator.post_when_known(&share).await;
                assert_eq!((status, answer["error"].as_str()), (409, Some("other_root")), "{answer}");
            }
        }
        quorum.mine_until_turn_of(order, 2..=6).await;
        quorum.mine_until_matched(order).await;
        assert_eq!(quorum.market.matches(order).await, (1, 1), "round {round}");
        quorum.mine_until_ejected(7).await;
    }
    assert_eq!(quorum.stake_of(7).await, STAKE / 2);
    quorum.nobody_is_punished(1..=6).await;
    assert_eq!(quorum.matched_by_batches().await, 10, "every order went through the quorum");
}

#[tokio::test]
async fn when_the_aggregator_dies_the_next_takes_its_turn() {
    let quorum = Quorum::new(4, LONG_QUORUM_WAIT).await;
    let mut daemons = quorum.run().await;
    for outage in ["killed", "without gas"] {
        let order = quorum.order().await;
        let turns = quorum.turns(order).await;
        let first = turns[0] as usize - 1;
        match outage {
            "killed" => drop(daemons[first].kill().await.unwrap()),
            _ => quorum.net().anvil.fund(quorum.operators[first].keeper.key.address(), 0).await.unwrap(),
        }
        let close_block = quorum.mine_until_seed(order).await;
        quorum.operators[turns[1] as usize - 1].wait_until_signed(&quorum, order).await;
        assert_eq!(quorum.market.order_state(order).await, OrderState::Open, "{outage}");
        quorum.mine_until_turn_of(order, turns[1]..=turns[1]).await;
        quorum.mine_until_matched(order).await;
        assert!(quorum.market.head().await >= close_block + 3, "{outage}: the first turn passed");
        assert_eq!(quorum.market.matches(order).await, (1, 1), "{outage}");
        let batches = quorum.batches().await;
        assert_eq!(batches.last().unwrap().closeBlock.to::<u64>(), close_block, "{outage}");
        if outage == "killed" {
            daemons[first] = quorum.operators[first].keeper.run().await;
        }
    }
}

#[tokio::test]
async fn without_a_quorum_orders_are_resolved_and_a_late_operator_completes_the_next_one() {
    let quorum = Quorum::new(3, "[keeper]\nquorum_blocks = 6\n").await;
    let mut daemons = quorum.run().await;
    daemons[2].kill().await.unwrap();
    let order = quorum.order().await;
    let close_block = quorum.mine_until_seed(order).await;
    for block in close_block + 2..=close_block + 7 {
        quorum.operators[0].keeper.until_followed(block - 1).await;
        assert_eq!(quorum.market.order_state(order).await, OrderState::Open, "before block {block}");
        quorum.mine_to(block).await;
    }
    quorum.wait_for_match(order, &daemons).await;
    assert!(quorum.market.head().await >= close_block + 8, "they were waited for");
    assert!(quorum.batches().await.is_empty(), "two thirds are no quorum");
    assert_eq!(quorum.market.matches(order).await, (1, 1));

    // The third operator has lost its database and starts again after the others have signed.
    let data = quorum.operators[2].keeper.instance.data_dir().join("matchmaker.db");
    std::fs::remove_file(data).unwrap();
    let order = quorum.order().await;
    let close_block = quorum.mine_until_seed(order).await;
    daemons[2] = quorum.operators[2].keeper.run().await;
    quorum.mine_until_matched(order).await;
    assert_eq!(quorum.matched_by_batches().await, 1, "{}", daemons[2].logs());
    let batches = quorum.batches().await;
    assert!(batches.iter().all(|batch| batch.closeBlock.to::<u64>() == close_block));
}

#[tokio::test]
async fn a_set_that_changes_between_signing_and_submission_still_matches() {
    let quorum = Quorum::new(4, LONG_QUORUM_WAIT).await;
    let daemons = quorum.run().await;
    for daemon in &daemons[2..] {
        daemon.signal(Signal::SIGSTOP).unwrap();
    }
    let order = quorum.order().await;
    quorum.mine_until_seed(order).await;
    quorum.operators[0].wait_until_signed(&quorum, order).await;
    // The first operator leaves the set and a new era begins before the others sign.
    quorum.exit(&quorum.operators[0]).await;
    quorum.net().anvil.advance(DAY).await.unwrap();
    for daemon in &daemons[2..] {
        daemon.signal(Signal::SIGCONT).unwrap();
    }
    quorum.mine_until_matched(order).await;
    assert_eq!(quorum.matched_by_batches().await, 1, "{}", daemons[1].logs());
    let batches = quorum.batches().await;
    quorum.nobody_is_punished(1..=4).await;
    // Orders of the new era are matched by the remaining operators.
    let order = quorum.order().await;
    quorum.mine_until_seed(order).await;
    quorum.mine_until_matched(order).await;
    let last = quorum.batches().await.pop().unwrap();
    assert_eq!(quorum.roster().await.set_at(last.setEra.to()).unwrap().members.len(), 3);
    assert!(last.signed < batches[0].signed);
}

#[tokio::test]
async fn a_reorg_of_the_closing_block_punishes_nobody() {
    // The aggregator waits for all operators, so that each of them has the task.
    let quorum = Quorum::new(4, &format!("grace_ms = 60000\n{LONG_QUORUM_WAIT}")).await;
    let daemons = quorum.run().await;
    let order = quorum.market.order().await;
    // With a transaction the closing block differs from the empty one that replaces it.
    quorum.mine_to(quorum.words(order).await.close_block - 1).await;
    quorum.net().mint(quorum.market.tenant.address(), 1).await.unwrap();
    let close_block = quorum.mine_until_seed(order).await;
    quorum.wait_for_match(order, &daemons).await;
    let before = quorum.results(order).await;
    let old_shares: Vec<_> = quorum
        .operators
        .iter()
        .map(|operator| {
            let share = before.sign(operator.number, &operator.secret);
            SignedShare { results: before.share_results(), ..share }
        })
        .collect();
    // The re-org removes the closing block, the seed's block and the match, but neither the order nor its bid.
    quorum.net().anvil.reorg(3).await.unwrap();
    assert_eq!(quorum.market.order_state(order).await, OrderState::Open);
    quorum.mine_until_matched(order).await;
    let after = quorum.results(order).await;
    assert_ne!((after.anchor, after.root()), (before.anchor, before.root()));
    assert_eq!(after.close_block, close_block);
    // Shares that were signed on the old fork are sent to all operators, and prove nothing.
    for operator in &quorum.operators {
        operator.wait_until_signed(&quorum, order).await;
        for share in &old_shares {
            let (status, answer) = operator.post_when_known(share).await;
            assert_eq!((status, answer["error"].as_str()), (409, Some("other_root")), "{answer}");
        }
    }
    quorum.mine(2).await;
    for operator in &quorum.operators {
        operator.keeper.until_followed(quorum.market.head().await).await;
    }
    quorum.nobody_is_punished(1..=4).await;
    assert_eq!(quorum.market.matches(order).await, (1, 1));
}

#[tokio::test]
async fn invalid_batches_of_an_aggregator_change_nothing() {
    let quorum = Quorum::new(4, &format!("grace_ms = 60000\n{LONG_QUORUM_WAIT}")).await;
    let daemons = quorum.run().await;
    for daemon in &daemons {
        daemon.signal(Signal::SIGSTOP).unwrap();
    }
    let order = quorum.order().await;
    quorum.mine_until_seed(order).await;
    // A valid quorum with an invalid Merkle proof, and one that lists a signer as silent.
    let match_results = quorum.honest_results(order).await;
    let honest = quorum.batch(&match_results, &[0, 1, 2, 3]).await;
    let mut garbage = honest.clone();
    garbage.matches[0].proof.push(crate::support::quorum::other_root());
    let receipt = quorum.submit(garbage).await.unwrap();
    let skipped = receipt.decoded_log::<IMatchTaskManager::MatchSkipped>().unwrap();
    assert_eq!(skipped.reason, 2, "not signed");
    let mut omitting = quorum.batch(&match_results, &[0, 1, 2]).await;
    omitting.quorum.signature = honest.quorum.signature;
    let refused = quorum.submit(omitting).await.unwrap_err().to_string();
    assert!(refused.contains("OperatorRegistry_BadSignature"), "{refused}");

    for daemon in &daemons {
        daemon.signal(Signal::SIGCONT).unwrap();
    }
    quorum.mine_until_matched(order).await;
    assert_eq!(quorum.market.matches(order).await, (1, 1));
    // On a busy machine two operators may submit the batch, and the later one matches nothing.
    let batches = quorum.batches().await;
    let matching = batches.iter().find(|batch| batch.matched.to::<u64>() == 1).unwrap();
    let whole = quorum.roster().await.set_at(matching.setEra.to()).unwrap().weight();
    assert_eq!(matching.signed.to::<u128>(), whole, "everybody signed");
}

#[tokio::test]
async fn invalid_large_and_frequent_shares_are_refused() {
    let quorum = Quorum::new(4, LONG_QUORUM_WAIT).await;
    let daemons = quorum.run().await;
    // Two operators are paused, so that the task stays open.
    for daemon in &daemons[2..] {
        daemon.signal(Signal::SIGSTOP).unwrap();
    }
    let first = quorum.order().await;
    quorum.mine_until_seed(first).await;
    let second = quorum.order().await;
    quorum.mine_until_seed(second).await;
    let (one, two) = (quorum.results(first).await, quorum.results(second).await);
    let (taker, third) = (&quorum.operators[0], &quorum.operators[2]);
    let share = two.sign(third.number, &third.secret);
    let elsewhere = one.sign(third.number, &third.secret);

    let refusal = |share: SignedShare| async move {
        let (status, answer) = taker.post_when_known(&share).await;
        (status, answer["error"].as_str().unwrap_or_default().to_owned())
    };
    let refused = |status, error: &str| (status, error.to_owned());
    let with = |change: fn(&mut SignedShare)| {
        let mut changed = share.clone();
        change(&mut changed);
        changed
    };
    // The point at infinity, half a point, and bytes that are no point.
    assert_eq!(refusal(with(|s| s.signature = vec![0; 128].into())).await, refused(400, "bad_share"));
    assert_eq!(refusal(with(|s| s.signature = vec![7; 64].into())).await, refused(400, "bad_share"));
    assert_eq!(refusal(with(|s| s.signature = vec![7; 128].into())).await, refused(400, "bad_share"));
    // An unknown operator, and another root without results and with wrong ones.
    assert_eq!(refusal(with(|s| s.operator = 99)).await, refused(403, "not_member"));
    assert_eq!(
        refusal(with(|s| s.root = crate::support::quorum::other_root())).await,
        refused(409, "other_root")
    );
    let mut claimed = with(|s| s.root = crate::support::quorum::other_root());
    claimed.results = two.share_results();
    assert_eq!(refusal(claimed).await, refused(400, "bad_share"));
    // Another block and another era.
    let (status, _) = taker.post(&with(|s| s.close_block += 1000)).await;
    assert_eq!(status, 404);
    let (status, _) = taker.post(&with(|s| s.set_era += 1)).await;
    assert_eq!(status, 404);
    // A signature of another task is accepted at first and dropped when it is verified; the right one still
    // counts.
    let replayed = SignedShare { signature: elsewhere.signature.clone(), ..share.clone() };
    assert_eq!(taker.post_when_known(&replayed).await.0, 202);
    assert_eq!(taker.post_when_known(&share).await.0, 202);
    let fourth = &quorum.operators[3];
    let _ = taker.post_when_known(&two.sign(fourth.number, &fourth.secret)).await;
    // Shares are verified by the aggregator.
    quorum.mine_until_turn_of(second, taker.number..=taker.number).await;
    eventually("checked", TEST_TIMEOUT, || async {
        let tasks = taker.tasks().await;
        let task = tasks.iter().find(|task| task["root"] == two.root().to_string())?;
        let signers = task["signers"].as_array()?;
        (task["badShares"] == 1 && signers.contains(&third.number.into()) && signers.len() >= 3).then_some(())
    })
    .await
    .unwrap();
    assert_eq!(taker.post_when_known(&share).await.0, 200, "known");
    // Invalid JSON, a body that is too long, and too many requests.
    assert_eq!(taker.post_text("{").await.0, 400);
    assert_eq!(taker.post_text(&"x".repeat(600_000)).await.0, 413);
    assert!(taker.limits_rate_of(1_600).await, "1,600 requests were taken as fast as they came");
}

mod smoke {
    use super::*;

    #[tokio::test]
    async fn a_batch_is_submitted_in_the_first_possible_block() {
        // A long grace period, so that the aggregator waits for all operators even on a busy machine.
        let quorum = Quorum::new(4, "grace_ms = 60000\n").await;
        let daemons = quorum.run().await;
        let order = quorum.order().await;
        let close_block = quorum.mine_until_seed(order).await;
        // The head is the seed's block; the aggregator's transaction makes the next one.
        quorum.wait_for_match(order, &daemons).await;
        assert_eq!(quorum.market.head().await, close_block + 2);
        let batches = quorum.batches().await;
        assert_eq!((batches.len(), batches[0].matched.to::<u64>()), (1, 1));
        assert_eq!(quorum.market.matches(order).await, (1, 1));
        let set = quorum.roster().await.set_at(batches[0].setEra.to()).unwrap();
        assert_eq!(batches[0].signed.to::<u128>(), set.weight(), "everybody signed");

        let operator = &quorum.operators[2];
        let seat = &operator.keeper.json("status").await["operator"];
        assert_eq!((seat["number"].as_u64(), seat["members"].as_u64()), (Some(3), Some(4)), "{seat}");
        assert_eq!(seat["endpoint"], operator.endpoint.as_str(), "{seat}");
        let findings = operator.keeper.json("check").await;
        assert!(findings.as_array().unwrap().iter().all(|finding| finding["ok"] == true), "{findings}");

        for operator in &quorum.operators {
            let task = eventually("the task is done", TEST_TIMEOUT, || async {
                operator.tasks().await.into_iter().find(|task| task["state"] == "done")
            });
            let task = task.await.unwrap();
            assert_eq!(
                (task["closeBlock"].as_u64(), task["orders"].as_u64()),
                (Some(close_block), Some(1)),
                "{task}"
            );
            assert!(
                set.members.iter().any(|member| u64::from(member.operator) == task["aggregator"]),
                "{task}"
            );
        }
    }

    #[tokio::test]
    async fn a_wrong_match_is_challenged_and_its_signers_are_slashed() {
        let quorum = Quorum::new(4, "").await;
        // Three of four operators sign a losing bid. The challenger is a keeper without a BLS key.
        let honest = quorum.market.keeper(10, None, "").await;
        // It is killed between the challenge and the transaction that has the signers slashed.
        let mut victim = honest.start(Some("chain.after_mined"));
        honest.instance.until_ready(&mut victim).await.unwrap();
        let order = quorum.order().await;
        quorum.mine_until_seed(order).await;
        let right = quorum.results(order).await.ranked[0].bid.provider();
        let lie = quorum.batch(&quorum.wrong_results(order).await, &[0, 1, 3]).await;
        quorum.submit(lie).await.unwrap();
        victim.wait_killed(TEST_TIMEOUT).await.unwrap();
        quorum.nobody_is_punished(1..=4).await;
        let daemon = honest.run().await;
        let amended = eventually("amended", TEST_TIMEOUT, || async {
            quorum.mine(1).await;
            let chain = quorum.net().anvil.provider();
            events::all::<IOrderBook::OrderAmended>(chain, quorum.net().book.order_book).await.unwrap().pop()
        });
        let amended = amended.await.unwrap_or_else(|error| panic!("{error}\n{}", daemon.logs()));
        assert_eq!(amended.event.provider.to::<u32>(), right);
        for signer in [1, 2, 4] {
            quorum.mine_until_ejected(signer).await;
            assert_eq!(quorum.stake_of(signer).await, STAKE / 2);
        }
        let findings = quorum.operators[0].keeper.json("check").await;
        let answer =
            findings.as_array().unwrap().iter().find(|finding| finding["name"] == "operator").unwrap();
        assert!(answer["detail"].as_str().unwrap().contains("slashed and ejected"), "{answer}");
        quorum.nobody_is_punished(3..=3).await;
        assert_eq!(quorum.net().lease(order.into()).await.unwrap().provider, right);
    }
}
