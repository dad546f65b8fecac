//! The follower on a real Anvil: every log is stored exactly once, also after crashes, re-orgs and outages of the
//! RPC.

use std::assert_matches;
use std::time::Duration;

use iono_chain::{ChainError, Rpc, Update};
use iono_database::{Batch, Change};
use iono_telemetry::Health;
use iono_testkit::{Anvil, Fault, Proxy, PublicRpc, eventually, free_port};
use proptest::prelude::*;

use crate::support::{Rig, catch_up};

/// Longer than any step takes on a busy machine.
const TIMEOUT: Duration = Duration::from_secs(60);

#[tokio::test]
async fn uncommitted_updates_are_returned_again() {
    let rig = Rig::new(Anvil::start().await.unwrap()).await;
    let mut follower = rig.follower().await;
    rig.emit("a").await;
    catch_up(&mut follower).await;
    rig.emit("b").await;
    let Update::Blocks { logs, .. } = follower.next().await.unwrap() else { panic!("no blocks") };
    assert_eq!(logs.len(), 1);
    drop(follower); // died before the commit

    let mut follower = rig.follower().await;
    rig.emit("c").await;
    let update = follower.next().await.unwrap();
    follower.commit(&update, &[Change::put("n", "k", &"with the logs").unwrap()]).await.unwrap();
    assert_eq!(rig.stored().await, ["a", "b", "c"]);
    assert_eq!(rig.store.document("n", "k").await.unwrap().unwrap().body, "with the logs");
    assert_matches!(follower.commit(&update, &[]).await, Err(ChainError::OutOfOrder { .. }));
    assert_eq!(rig.stored().await, ["a", "b", "c"]);
}

#[tokio::test]
async fn a_start_at_the_head_is_reported_once() {
    let rig = Rig::new(Anvil::start().await.unwrap()).await;
    catch_up(&mut rig.follower().await).await;
    let mut follower = rig.follower().await;
    let updates = catch_up(&mut follower).await;
    assert_matches!(&updates[..], [Update::Blocks { logs, blocks, .. }] if logs.is_empty() && blocks.is_empty());
    assert!(
        tokio::time::timeout(Duration::from_millis(500), follower.next()).await.is_err(),
        "reported it twice"
    );
    rig.emit("next").await;
    catch_up(&mut follower).await;
    assert_eq!(rig.stored().await, ["next"]);
}

#[tokio::test]
async fn a_commit_of_the_last_process_may_complete_after_a_restart() {
    let rig = Rig::new(Anvil::start().await.unwrap()).await;
    let mut follower = rig.follower().await;
    catch_up(&mut follower).await;
    rig.emit("a").await;
    let update = follower.next().await.unwrap();
    // The database completes it only now, after the new process has read the cursor.
    let Update::Blocks { from, logs, blocks, .. } = &update else { panic!("no blocks") };
    rig.store.apply(&Batch { from: *from, logs, blocks, ..Batch::default() }).await.unwrap();
    follower.commit(&update, &[]).await.unwrap();
    rig.emit("b").await;
    catch_up(&mut follower).await;
    assert_eq!(rig.stored().await, ["a", "b"]);
}

#[tokio::test]
async fn reorgs_are_rolled_back_and_read_again() {
    let rig = Rig::new(Anvil::start().await.unwrap()).await;
    let mut follower = rig.follower().await;
    for text in ["a", "b", "c", "d"] {
        rig.emit(text).await;
    }
    catch_up(&mut follower).await;
    rig.anvil.reorg(2).await.unwrap();
    let updates = catch_up(&mut follower).await;
    assert_matches!(updates[0], Update::Rollback { .. }, "{updates:?}");
    assert_eq!(rig.stored().await, ["a", "b"]);
    rig.emit("e").await;
    catch_up(&mut follower).await;
    assert_eq!(rig.stored().await, ["a", "b", "e"]);

    // Also while the daemon is down.
    drop(follower);
    rig.anvil.reorg(1).await.unwrap();
    rig.emit("f").await;
    let mut follower = rig.follower().await;
    let updates = catch_up(&mut follower).await;
    assert_matches!(updates[0], Update::Rollback { .. }, "{updates:?}");
    assert_eq!(rig.stored().await, ["a", "b", "f"]);
}

#[tokio::test]
async fn after_a_reorg_deeper_than_the_stored_blocks_all_is_read_again() {
    let mut rig = Rig::new(Anvil::start().await.unwrap()).await;
    rig.config.finality_depth = 2;
    let mut follower = rig.follower().await;
    for text in ["a", "b", "c", "d", "e", "f", "g", "h", "i", "j"] {
        rig.emit(text).await;
        catch_up(&mut follower).await;
    }
    rig.anvil.reorg(8).await.unwrap();
    catch_up(&mut follower).await;
    assert_eq!(rig.stored().await, rig.echoed().await);
    assert_eq!(rig.stored().await, ["a", "b"]);
}

#[tokio::test]
async fn a_restarted_devnet_is_another_chain() {
    let mut rig = Rig::new(Anvil::start().await.unwrap()).await;
    catch_up(&mut rig.follower().await).await;
    let store = rig.store.clone();
    tokio::time::sleep(Duration::from_secs(1)).await; // another second, another first block
    rig = Rig::new(Anvil::start().await.unwrap()).await;
    rig.store = store;
    let error = rig.follower().await.next().await.unwrap_err().to_string();
    assert!(error.contains("give each deployment its own store"), "{error}");
}

#[tokio::test]
async fn long_histories_are_read_in_ranges() {
    let mut rig = Rig::new(Anvil::start().await.unwrap()).await;
    for text in ["a", "b", "c"] {
        rig.emit(text).await;
        rig.anvil.mine(200).await.unwrap();
    }
    rig.config.max_range = 70;
    let mut follower = rig.follower().await;
    let updates = catch_up(&mut follower).await;
    assert!(updates.len() >= 600 / 70, "{}", updates.len());
    assert_eq!(rig.stored().await, ["a", "b", "c"]);
}

#[tokio::test]
async fn refused_ranges_are_shortened() {
    let mut rig = Rig::new(Anvil::start().await.unwrap()).await;
    for text in ["a", "b", "c"] {
        rig.emit(text).await;
        rig.anvil.mine(300).await.unwrap();
    }
    let endpoint = PublicRpc::to(&rig.anvil.url()).await.unwrap();
    endpoint.misbehave(&[Fault::ShortRanges(100)]);
    rig.config.rpc = vec![endpoint.url().parse().unwrap()];
    let updates = catch_up(&mut rig.follower().await).await;
    assert_eq!(rig.stored().await, ["a", "b", "c"]);
    let (updates, refusals) = (updates.len(), endpoint.fault_count());
    assert!(updates < 30 && refusals < 20, "{updates} updates, {refusals} refusals");
}

#[tokio::test]
async fn an_outage_fails_the_health_check_and_its_logs_are_read_afterwards() {
    let mut rig = Rig::new(Anvil::start().await.unwrap()).await;
    let proxy = Proxy::to(rig.anvil.port()).await.unwrap();
    rig.config.rpc = vec![proxy.url().parse().unwrap()];
    let mut follower = rig.follower().await;
    catch_up(&mut follower).await;
    assert!(rig.health.is_ok());

    proxy.cut();
    rig.emit("during").await;
    let unhealthy =
        eventually("a failed health check", TIMEOUT, || async { (!rig.health.is_ok()).then_some(()) });
    tokio::select! {
        _ = follower.next() => panic!("an update without an RPC"),
        noticed = unhealthy => noticed.unwrap(),
    }
    let waited = tokio::time::timeout(Duration::from_millis(500), follower.next()).await;
    assert!(waited.is_err(), "an update without an RPC");
    rig.anvil.mine(30).await.unwrap();
    rig.emit("late").await;

    proxy.restore();
    catch_up(&mut follower).await;
    catch_up_to(&rig, &mut follower, 2).await;
    assert!(rig.health.is_ok());
    assert_eq!(rig.stored().await, ["during", "late"]);
}

async fn catch_up_to(rig: &Rig, follower: &mut iono_chain::Follower, logs: usize) {
    while rig.stored().await.len() < logs {
        catch_up(follower).await;
    }
}

#[tokio::test]
async fn the_next_endpoint_is_used_when_one_fails() {
    let mut rig = Rig::new(Anvil::start().await.unwrap()).await;
    let (first, second) =
        (Proxy::to(rig.anvil.port()).await.unwrap(), Proxy::to(rig.anvil.port()).await.unwrap());
    let dead = format!("http://127.0.0.1:{}", free_port().unwrap());
    rig.config.rpc = [dead, first.url(), second.url()].map(|url| url.parse().unwrap()).to_vec();
    let mut follower = rig.follower().await;
    rig.emit("a").await;
    catch_up(&mut follower).await;
    first.cut();
    rig.emit("b").await;
    catch_up(&mut follower).await;
    second.cut();
    first.restore();
    tokio::time::sleep(Duration::from_millis(600)).await;
    rig.emit("c").await;
    catch_up(&mut follower).await;
    assert_eq!(rig.stored().await, ["a", "b", "c"]);
}

#[tokio::test]
async fn another_chain_is_never_read() {
    let rig = Rig::new(Anvil::start().await.unwrap()).await;
    let health = Health::default();
    let rpc = Rpc::connect(&rig.config, 1, health.check("rpc")).unwrap();
    let error = alloy::providers::Provider::get_block_number(rpc.provider()).await.unwrap_err();
    assert!(error.to_string().contains("and not 1;"), "{error}");
    assert!(!health.is_ok());
}

#[tokio::test]
async fn a_block_announced_by_the_websocket_is_read_before_the_next_poll() {
    let mut rig = Rig::new(Anvil::start().await.unwrap()).await;
    rig.config.ws = Some(rig.anvil.ws_url().parse().unwrap());
    // The next poll comes long after the test has given up.
    rig.config.poll_ms = 600_000;
    let mut follower = rig.follower().await;
    catch_up(&mut follower).await;
    // A block that is mined before the socket is open is not announced, so there are more.
    let emitting = async {
        loop {
            tokio::time::sleep(Duration::from_secs(1)).await;
            rig.emit("woken").await;
        }
    };
    let update = tokio::select! {
        update = tokio::time::timeout(TIMEOUT, follower.next()) => update.unwrap().unwrap(),
        () = emitting => unreachable!(),
    };
    assert_matches!(update, Update::Blocks { logs, .. } if !logs.is_empty());
}

#[derive(Debug, Clone)]
enum Step {
    Emit,
    Mine(u64),
    Reorg(u64),
    CatchUp,
    Restart,
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 12, max_shrink_iters: 50, failure_persistence: None, ..ProptestConfig::default() })]
    /// After any sequence of blocks, re-orgs and restarts, store and chain agree.
    #[test]
    fn store_and_chain_agree(steps in prop::collection::vec(prop_oneof![
        4 => Just(Step::Emit),
        2 => (1u64..12).prop_map(Step::Mine),
        2 => (1u64..7).prop_map(Step::Reorg),
        4 => Just(Step::CatchUp),
        1 => Just(Step::Restart),
    ], 1..25)) {
        let runtime = tokio::runtime::Runtime::new().unwrap();
        runtime.block_on(async {
            let rig = Rig::new(Anvil::start().await.unwrap()).await;
            let mut follower = rig.follower().await;
            for (index, step) in steps.into_iter().enumerate() {
                match step {
                    Step::Emit => rig.emit(&format!("log {index}")).await,
                    Step::Mine(blocks) => rig.anvil.mine(blocks).await.unwrap(),
                    Step::Reorg(depth) => rig.anvil.reorg(depth).await.unwrap(),
                    Step::CatchUp => {
                        rig.anvil.mine(1).await.unwrap();
                        catch_up(&mut follower).await;
                        assert_eq!(rig.stored().await, rig.echoed().await);
                    }
                    Step::Restart => follower = rig.follower().await,
                }
            }
            rig.anvil.mine(1).await.unwrap();
            catch_up(&mut follower).await;
            assert_eq!(rig.stored().await, rig.echoed().await);
        });
    }
}
