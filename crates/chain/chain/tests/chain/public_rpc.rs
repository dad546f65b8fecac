//! Follower and sender over an endpoint with the faults of public ones: no log is lost, no transaction is sent
//! twice.

use std::assert_matches;
use std::time::Duration;

use alloy::primitives::Bytes;
use alloy::providers::Provider as _;
use alloy::rpc::types::Filter;
use iono_chain::{ChainError, Rpc, Update};
use iono_database::StoreError;
use iono_testkit::{Anvil, Fault, PublicRpc, eventually};

use crate::support::{Rig, catch_up, catch_up_with_chain};

/// A rig that reaches its chain through an endpoint with faults.
pub(crate) async fn rig() -> (Rig, PublicRpc) {
    let mut rig = Rig::new(Anvil::start().await.unwrap()).await;
    let endpoint = PublicRpc::to(&rig.anvil.url()).await.unwrap();
    rig.config.rpc = vec![endpoint.url().parse().unwrap()];
    (rig, endpoint)
}

/// Follows until everything that was emitted is stored.
async fn follow_all(rig: &Rig, follower: &mut iono_chain::Follower) -> Vec<Update> {
    let mut updates = Vec::new();
    tokio::time::timeout(Duration::from_secs(30), async {
        while rig.stored().await != rig.echoed().await {
            let update = follower.next().await.unwrap();
            follower.commit(&update, &[]).await.unwrap();
            updates.push(update);
        }
    })
    .await
    .expect("logs are missing");
    updates
}

fn rollbacks(updates: &[Update]) -> usize {
    updates.iter().filter(|update| matches!(update, Update::Rollback { .. })).count()
}

#[tokio::test]
async fn a_command_repeats_a_request_that_hangs() {
    let (mut rig, endpoint) = rig().await;
    // The shipped timeout of one request is as long as a command's time for retries.
    rig.config.timeout_ms = 10_000;
    let chain_id = rig.anvil.provider().get_chain_id().await.unwrap();
    let rpc = Rpc::for_command(&rig.config, chain_id, rig.health.check("rpc")).unwrap();
    let head = rpc.provider().get_block_number().await.unwrap();

    endpoint.misbehave(&[Fault::Latency(Duration::from_secs(600))]);
    let requests_before = endpoint.request_count();
    let recover = async {
        let has_arrived = async || (endpoint.request_count() > requests_before).then_some(());
        eventually("the request that hangs", Duration::from_secs(60), has_arrived).await.unwrap();
        endpoint.misbehave(&[]);
    };
    let (answer, ()) = tokio::join!(rpc.provider().get_block_number(), recover);
    assert_eq!(answer.unwrap(), head);
    assert!(endpoint.request_count() >= requests_before + 2, "the first attempt has not hung");
}

#[tokio::test]
async fn logs_that_are_indexed_late_are_requested_again() {
    let (rig, endpoint) = rig().await;
    let mut follower = rig.follower().await;
    catch_up(&mut follower).await;
    endpoint.misbehave(&[Fault::LateLogs]);
    for text in ["a", "b", "c"] {
        rig.emit(text).await;
        let updates = follow_all(&rig, &mut follower).await;
        assert_eq!(rollbacks(&updates), 0, "the header tells that there are logs");
    }
    assert!(endpoint.fault_count() >= 3);
}

/// The log is removed from the update, as if the endpoint had returned neither it nor its bits of the bloom
/// filter.
#[tokio::test]
async fn logs_that_were_missed_are_found_when_blocks_are_read_again() {
    let (rig, _endpoint) = rig().await;
    let mut follower = rig.follower().await;
    catch_up(&mut follower).await;
    rig.emit("missed").await;
    let mut update = follower.next().await.unwrap();
    if let Update::Blocks { logs, .. } = &mut update {
        assert_eq!(logs.len(), 1);
        logs.clear();
    }
    follower.commit(&update, &[]).await.unwrap();
    assert!(rig.stored().await.is_empty());
    rig.anvil.mine(6).await.unwrap();
    let updates = follow_all(&rig, &mut follower).await;
    assert_eq!((rollbacks(&updates), rig.stored().await), (1, vec!["missed".to_owned()]));
}

#[tokio::test]
async fn logs_are_read_on_a_chain_without_bloom_filters() {
    let (rig, endpoint) = rig().await;
    endpoint.misbehave(&[Fault::Blooms(0)]);
    let mut follower = rig.follower().await;
    catch_up(&mut follower).await;
    rig.emit("a").await;
    assert_eq!(rollbacks(&follow_all(&rig, &mut follower).await), 0);
}

#[tokio::test]
async fn with_full_bloom_filters_logs_are_requested_again_once_some_were_late() {
    let (rig, endpoint) = rig().await;
    let mut follower = rig.follower().await;
    catch_up(&mut follower).await;
    endpoint.misbehave(&[Fault::Blooms(255), Fault::LateLogs]);
    rig.emit("a").await;
    catch_up(&mut follower).await;
    rig.anvil.mine(6).await.unwrap();
    assert_eq!(rollbacks(&follow_all(&rig, &mut follower).await), 1);
    catch_up_with_chain(&rig, &mut follower).await;
    rig.emit("b").await;
    assert_eq!(rollbacks(&follow_all(&rig, &mut follower).await), 0);
}

#[tokio::test]
async fn a_block_that_is_missing_once_is_no_reorg() {
    let (rig, endpoint) = rig().await;
    let mut follower = rig.follower().await;
    rig.emit("a").await;
    catch_up(&mut follower).await;
    endpoint.misbehave(&[Fault::LostBlock]);
    // The last block that was the newest one is asked for again when many others follow.
    rig.emit("b").await;
    follow_all(&rig, &mut follower).await;
    rig.anvil.mine(6).await.unwrap();
    rig.emit("c").await;
    let updates = follow_all(&rig, &mut follower).await;
    assert_eq!((rollbacks(&updates), endpoint.fault_count()), (0, 1));
}

#[tokio::test]
async fn one_block_at_a_time_is_enough() {
    let (rig, endpoint) = rig().await;
    for text in ["a", "b", "c"] {
        rig.emit(text).await;
        rig.anvil.mine(30).await.unwrap();
    }
    for max in [10, 5, 1] {
        endpoint.misbehave(&[Fault::ShortRanges(max)]);
        let rpc = rig.rpc();
        let filter = Filter::new().address(rig.echo);
        let head = rig.anvil.provider().get_block_number().await.unwrap();
        let logs = rpc.logs().read(&filter, 0, head).await.unwrap();
        assert_eq!(logs.len(), 3, "{max} blocks at a time");
    }
    catch_up(&mut rig.follower().await).await;
    assert_eq!(rig.stored().await, ["a", "b", "c"]);
}

#[tokio::test]
async fn the_head_is_reached_although_blocks_arrive_during_each_read() {
    // Base makes seven blocks while five requests go to an endpoint that is 250 ms away.
    for blocks_per_read in [1, 7, 12] {
        let (mut rig, _endpoint) = rig().await;
        // The shipped depth. Fewer blocks than that must arrive during a read.
        rig.config.finality_depth = 64;
        rig.emit("old").await;
        rig.anvil.mine(2 * rig.config.finality_depth).await.unwrap();
        let mut follower = rig.follower().await;
        for reads in 1.. {
            let update = follower.next().await.unwrap();
            follower.commit(&update, &[]).await.unwrap();
            if update.is_caught_up() {
                break;
            }
            assert!(reads < 10, "still behind with {blocks_per_read} blocks for each read: {update:?}");
            rig.anvil.mine(blocks_per_read - 1).await.unwrap();
            rig.emit(&format!("after read {reads}")).await;
        }
        assert_eq!(rig.stored().await, rig.echoed().await);
    }
}

#[tokio::test]
async fn a_backfill_that_changes_its_priority_gives_every_log_once() {
    let (mut rig, endpoint) = rig().await;
    rig.config.max_range = 5;
    let texts: Vec<String> = (0..12).map(|number| number.to_string()).collect();
    for text in &texts {
        rig.emit(text).await;
        rig.anvil.mine(4).await.unwrap();
    }
    rig.anvil.mine(2 * rig.config.finality_depth).await.unwrap();
    // Each priority finds this limit by itself, so their ranges end at different blocks.
    endpoint.misbehave(&[Fault::ShortRanges(3)]);
    let (rpc, mut follower) = (rig.rpc(), rig.follower().await);
    let (mut seen, mut next) = (Vec::new(), 0);
    for step in 0.. {
        let update = tokio::time::timeout(Duration::from_secs(20), follower.next()).await.unwrap().unwrap();
        // Later ranges are being read at each change.
        match step % 5 {
            0 | 3 => follower.backfill_in_background(&rpc),
            2 | 4 => follower.backfill_in_foreground(),
            _ => {}
        }
        // An update that is not committed comes again.
        if step % 7 == 2 {
            continue;
        }
        let Update::Blocks { from, to, logs, .. } = &update else { panic!("{update:?}") };
        assert_eq!(*from, next);
        next = to.number + 1;
        seen.extend(logs.iter().map(|log| String::from_utf8(log.log.data.data.to_vec()).unwrap()));
        follower.commit(&update, &[]).await.unwrap();
        if update.is_caught_up() {
            assert!(step > 10, "the backfill took only {step} updates");
            break;
        }
    }
    assert_eq!(seen, texts);
    assert_eq!(rig.stored().await, texts);
}

#[tokio::test]
async fn a_rate_limit_does_not_shorten_ranges() {
    let (mut rig, endpoint) = rig().await;
    rig.config.max_range = 50;
    for text in ["a", "b", "c", "d"] {
        rig.emit(text).await;
        rig.anvil.mine(100).await.unwrap();
    }
    endpoint.misbehave(&[Fault::RateLimit(10)]);
    let updates = catch_up(&mut rig.follower().await).await;
    assert_eq!(rig.stored().await, ["a", "b", "c", "d"]);
    assert!(endpoint.fault_count() > 0, "the limit was never met");
    // Eight ranges and the blocks near the head: a rate limit does not count as a refused range.
    assert!(updates.len() <= 14, "{}", updates.len());
}

#[tokio::test]
async fn the_next_endpoint_serves_when_a_quota_is_used_up() {
    let (mut rig, endpoint) = rig().await;
    endpoint.misbehave(&[Fault::QuotaUsedUp]);
    rig.emit("a").await;
    let only = rig.rpc();
    let error = only.provider().get_block_number().await.unwrap_err().to_string();
    assert!(error.contains("limits requests (HTTP 402)"), "{error}");
    let reason = rig.health.report()["rpc"].reason.clone().unwrap();
    assert!(reason.contains("daily request count exceeded"), "{reason}");

    rig.config.rpc.push(rig.anvil.url().parse().unwrap());
    catch_up(&mut rig.follower().await).await;
    assert!(rig.health.is_ok(), "{:?}", rig.health.report());
    assert_eq!(rig.stored().await, ["a"]);
}

#[tokio::test]
async fn one_refusal_is_no_outage() {
    let (rig, endpoint) = rig().await;
    let rpc = rig.rpc();
    rpc.provider().get_block_number().await.unwrap();
    endpoint.misbehave(&[Fault::OneRefusal]);
    rpc.provider().get_block_number().await.unwrap();
    assert!(endpoint.fault_count() == 1 && rig.health.is_ok());
}

#[tokio::test]
async fn a_transaction_whose_answer_is_lost_is_sent_once() {
    let (mut rig, endpoint) = rig().await;
    // The second endpoint gets the same transaction and answers that its nonce is used.
    rig.config.rpc.push(rig.anvil.url().parse().unwrap());
    rig.config.timeout_ms = 500;
    let sender = rig.sender().await;
    let mut texts = Vec::new();
    // An endpoint that was slow is skipped for a while, and loses no answer then.
    while texts.len() < 2 || endpoint.fault_count() == 0 {
        assert!(texts.len() < 200, "no answer was lost");
        let text = texts.len().to_string();
        endpoint.misbehave(&[Fault::LostAnswer]);
        let mined = sender.submit(&text, rig.echo, Bytes::from(text.clone().into_bytes())).await.unwrap();
        assert!(mined.gas_used > 21_000);
        texts.push(text);
    }
    rig.anvil.mine(12).await.unwrap();
    eventually("all is final", Duration::from_secs(20), || async {
        (sender.open_count() == 0).then_some(())
    })
    .await
    .unwrap();
    assert_eq!(rig.echoed().await, texts);
}

/// Endpoints charge by the request, and there may be many polls per block.
#[tokio::test]
async fn a_transaction_that_only_has_to_become_final_is_checked_rarely() {
    let (rig, endpoint) = rig().await;
    let sender = rig.sender().await;
    sender.submit("mined", rig.echo, Bytes::from_static(b"mined")).await.unwrap();
    let before = endpoint.request_count();
    tokio::time::sleep(Duration::from_millis(rig.config.poll_ms) * 40).await;
    let asked = endpoint.request_count() - before;
    assert!(asked <= 40, "{asked} requests in forty polls");
}

#[tokio::test]
async fn a_store_works_with_an_endpoint_that_has_pruned_the_first_block() {
    let (mut rig, endpoint) = rig().await;
    rig.emit("a").await;
    catch_up(&mut rig.follower().await).await;
    endpoint.misbehave(&[Fault::PrunedGenesis]);
    rig.emit("b").await;
    catch_up(&mut rig.follower().await).await;
    assert_eq!(rig.stored().await, ["a", "b"]);
    assert!(endpoint.fault_count() > 0);

    // Another chain is recognised by the stored blocks.
    let other = Anvil::start().await.unwrap();
    other.mine(30).await.unwrap();
    rig.chain_id = other.provider().get_chain_id().await.unwrap();
    let endpoint = PublicRpc::to(&other.url()).await.unwrap();
    endpoint.misbehave(&[Fault::PrunedGenesis]);
    rig.config.rpc = vec![endpoint.url().parse().unwrap()];
    let error = rig.follower().await.next().await.unwrap_err();
    assert_matches!(error, ChainError::Store(StoreError::OtherChain { .. }));
}
