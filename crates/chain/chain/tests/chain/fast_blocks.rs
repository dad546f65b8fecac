//! The follower on a chain with five blocks a second: it rests at little cost, and still gets every log.

use std::time::{Duration, Instant};

use alloy::primitives::B256;
use alloy::rpc::types::Filter;
use iono_chain::{Follower, LogSelection, MAX_REST, Update};
use iono_database::{LogQuery, StoredLog};
use iono_testkit::{Fault, PublicRpc};

use crate::public_rpc::rig;
use crate::support::{Rig, catch_up, deploy_echo};

/// A rest of thirty blocks, which is more than a free plan lets one request cover.
const SHORT_REST: Duration = Duration::from_secs(6);
/// Longer than a test takes on a busy machine, even if only the last recheck finds a late log.
const TIMEOUT: Duration = Duration::from_secs(480);

/// A rig with the shipped times and depths.
async fn default_rig() -> (Rig, PublicRpc) {
    let (mut rig, endpoint) = rig().await;
    rig.config.poll_ms = 500;
    rig.config.finality_depth = 64;
    (rig, endpoint)
}

async fn with_fast_blocks<T>(rig: &Rig, work: impl Future<Output = T>) -> T {
    let in_time = tokio::time::timeout(TIMEOUT, work);
    rig.anvil.with_fast_blocks(in_time).await.unwrap().expect("the follower never got there")
}

/// Commits the update that follows a rest of at most this time.
async fn rest(follower: &mut Follower, at_most: Duration) -> Update {
    follower.allow_rest(at_most);
    let update = follower.next().await.unwrap();
    follower.commit(&update, &[]).await.unwrap();
    update
}

/// Follows until a whole rest, with the read that ends it, has added no more than `allowed` to the count.
async fn until_rest_costs(follower: &mut Follower, allowed: usize, count: impl Fn() -> usize) {
    loop {
        let started = Instant::now();
        let before = count();
        rest(follower, SHORT_REST).await;
        let has_rested = started.elapsed() >= SHORT_REST && follower.can_rest();
        if has_rested && count() - before <= allowed {
            return;
        }
    }
}

/// Emits a log during the longest rest, and checks that the follower has not waited for that rest's end.
async fn assert_log_ends_rest(rig: &Rig, follower: &mut Follower, text: &str) {
    let started = Instant::now();
    let follow = async {
        while !rig.stored().await.iter().any(|stored| stored == text) {
            rest(follower, MAX_REST).await;
        }
    };
    tokio::join!(follow, rig.emit(text));
    assert!(started.elapsed() < MAX_REST, "`{text}` did not end the rest");
}

async fn follow_until_equal(rig: &Rig, follower: &mut Follower) {
    while rig.stored().await != rig.echoed().await {
        rest(follower, SHORT_REST).await;
    }
}

#[tokio::test]
async fn a_follower_without_a_websocket_rests_and_notices_logs_late_logs_and_reorgs() {
    let (rig, endpoint) = default_rig().await;
    let mut follower = rig.follower().await;
    let before_last_log = with_fast_blocks(&rig, async {
        // Without a rest, these six seconds would take about forty requests.
        until_rest_costs(&mut follower, 9, || endpoint.request_count()).await;
        assert!(follower.finality_depth() >= 4 * rig.config.finality_depth);
        assert_log_ends_rest(&rig, &mut follower, "new").await;

        endpoint.misbehave(&[Fault::NoLogs]);
        rig.emit("late").await;
        let late_block = rig.anvil.head().await.unwrap();
        while follower.cursor().unwrap().number < late_block {
            catch_up(&mut follower).await;
        }
        endpoint.misbehave(&[]);
        assert_eq!(rig.stored().await, ["new"]);
        follow_until_equal(&rig, &mut follower).await;

        let before_last_log = rig.anvil.head().await.unwrap();
        assert_log_ends_rest(&rig, &mut follower, "removed").await;
        before_last_log
    })
    .await;

    rig.anvil.reorg(rig.anvil.head().await.unwrap() - before_last_log).await.unwrap();
    with_fast_blocks(&rig, follow_until_equal(&rig, &mut follower)).await;
    assert_eq!(rig.stored().await, ["new", "late"]);
}

#[tokio::test]
async fn the_base_fee_stays_known_for_price_lists_while_the_follower_rests() {
    let (rig, _endpoint) = default_rig().await;
    let rpc = rig.rpc();
    let mut follower = Follower::new(&rpc, rig.store.clone(), &rig.config, 0, vec![rig.echo]).await.unwrap();
    with_fast_blocks(&rig, async {
        while !follower.can_rest() {
            catch_up(&mut follower).await;
        }
        tokio::time::sleep(SHORT_REST).await;
        assert_eq!(rpc.base_fee(), None, "the head is too old for a transaction");
        assert!(rpc.followed_base_fee().is_some());
    })
    .await;
}

/// A node that is still on a replaced fork may answer `eth_getLogs`, while all headers come from nodes on the right one.
#[tokio::test]
async fn a_log_of_another_fork_is_taken_back_although_no_header_shows_it() {
    let (rig, _endpoint) = default_rig().await;
    let mut follower = rig.follower().await;
    rig.emit("real").await;
    with_fast_blocks(&rig, async {
        while !follower.can_rest() {
            catch_up(&mut follower).await;
        }
        let real = rig.store.logs(&LogQuery::blocks(0..=u64::MAX)).await.unwrap().remove(0);
        let mut update = follower.next().await.unwrap();
        let Update::Blocks { to, logs, .. } = &mut update else { panic!("no blocks") };
        logs.push(StoredLog { block: to.number, transaction: B256::repeat_byte(1), ..real });
        follower.commit(&update, &[]).await.unwrap();
        assert_eq!(rig.stored().await, ["real", "real"]);
        follow_until_equal(&rig, &mut follower).await;
    })
    .await;
    assert_eq!(rig.stored().await, ["real"]);
}

#[tokio::test]
async fn a_follower_with_a_websocket_requests_no_empty_blocks_and_finds_what_the_socket_loses() {
    let (mut rig, endpoint) = default_rig().await;
    endpoint.misbehave(&[Fault::ShortRanges(10)]);
    let socket = endpoint.socket_to(rig.anvil.ws_url()).await.unwrap();
    rig.config.ws = Some(socket.url().parse().unwrap());
    let mut follower = rig.follower().await;
    let logs_and_notifications = || endpoint.first_blocks_of_logs().len() + endpoint.usage().pushed_bytes;
    with_fast_blocks(&rig, async {
        until_rest_costs(&mut follower, 0, logs_and_notifications).await;
        assert_log_ends_rest(&rig, &mut follower, "announced").await;

        until_rest_costs(&mut follower, 0, logs_and_notifications).await;
        endpoint.misbehave(&[Fault::ShortRanges(10), Fault::LostNotifications]);
        rig.emit("lost").await;
        follow_until_equal(&rig, &mut follower).await;
    })
    .await;

    drop(socket);
    with_fast_blocks(&rig, assert_log_ends_rest(&rig, &mut follower, "polled")).await;
    assert_eq!(rig.stored().await, ["announced", "lost", "polled"]);
}

#[tokio::test]
async fn a_websocket_delivers_a_daemons_own_logs_and_not_those_of_others() {
    let (mut rig, endpoint) = default_rig().await;
    let socket = endpoint.socket_to(rig.anvil.ws_url()).await.unwrap();
    rig.config.ws = Some(socket.url().parse().unwrap());
    let other_echo = deploy_echo(&rig.anvil).await;
    let own = Filter::new().address(rig.echo);
    let no_common_event = vec![B256::repeat_byte(0xff)];
    let selection = LogSelection::all_of(vec![rig.echo, other_echo]).only(no_common_event).and_own(own);
    let mut follower = Follower::new(&rig.rpc(), rig.store.clone(), &rig.config, 0, selection).await.unwrap();
    let log_requests = || endpoint.first_blocks_of_logs().len();
    with_fast_blocks(&rig, async {
        until_rest_costs(&mut follower, 0, log_requests).await;
        endpoint.clear_usage();
        rig.emit_at(other_echo, "another's").await;
        until_rest_costs(&mut follower, 0, log_requests).await;
        assert_eq!(endpoint.usage().pushed_bytes, 0);

        assert_log_ends_rest(&rig, &mut follower, "own").await;
        endpoint.misbehave(&[Fault::LostNotifications]);
        rig.emit("own and lost").await;
        follow_until_equal(&rig, &mut follower).await;
    })
    .await;
    assert_eq!(rig.stored().await, ["own", "own and lost"]);
}

#[tokio::test]
async fn the_scale_of_a_fast_chain_is_known_at_once_after_a_restart() {
    let (rig, _endpoint) = default_rig().await;
    let mut follower = rig.follower().await;
    with_fast_blocks(&rig, async {
        while !follower.can_rest() {
            catch_up(&mut follower).await;
        }
    })
    .await;

    let restarted = rig.follower().await;
    assert!(restarted.block_scale().is_above_one());
    assert_eq!(restarted.finality_depth(), follower.finality_depth());
}
