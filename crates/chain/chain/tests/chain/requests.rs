//! Requests that a daemon saves: by a WebSocket, and by sharing them among its followers.

use std::assert_matches;
use std::time::Duration;

use alloy::primitives::Address;
use iono_chain::{Follower, Update};
use iono_testkit::Proxy;

use crate::public_rpc::rig;
use crate::support::{Rig, catch_up, catch_up_with_chain};

/// Mines a block while the follower waits for one.
async fn follow_a_block(rig: &Rig, follower: &mut Follower) {
    let (_, mined) = tokio::join!(catch_up(follower), async {
        tokio::time::sleep(Duration::from_millis(200)).await;
        rig.anvil.mine(1).await
    });
    mined.unwrap();
    catch_up_with_chain(rig, follower).await;
}

#[tokio::test]
async fn the_head_is_polled_only_while_the_websocket_is_away() {
    let (mut rig, endpoint) = rig().await;
    let socket = Proxy::to(rig.anvil.port()).await.unwrap();
    rig.config.ws = Some(format!("ws://127.0.0.1:{}", socket.port()).parse().unwrap());
    let mut follower = rig.follower().await;
    catch_up(&mut follower).await;
    // The socket may not be open yet, and some blocks are read again.
    for blocks in 1.. {
        let before = endpoint.request_count();
        follow_a_block(&rig, &mut follower).await;
        if endpoint.request_count() == before {
            break;
        }
        assert!(blocks < 100, "every block took a request");
    }
    for text in ["a", "b"] {
        rig.emit(text).await;
        catch_up_with_chain(&rig, &mut follower).await;
    }
    rig.anvil.reorg(1).await.unwrap();
    rig.emit("c").await;
    catch_up_with_chain(&rig, &mut follower).await;
    socket.cut();
    rig.emit("d").await;
    catch_up_with_chain(&rig, &mut follower).await;
    assert_eq!(rig.stored().await, ["a", "c", "d"]);
}

#[tokio::test]
async fn a_second_follower_takes_its_logs_from_the_first() {
    let (mut rig, endpoint) = rig().await;
    // The head of the first follower stays recent for the second.
    rig.config.poll_ms = 60_000;
    let (rpc, config) = (rig.rpc(), &rig.config);
    let store = iono_database::connect("sqlite::memory:", "matchmaker").await.unwrap();
    let first = || Follower::new(&rpc, store.clone(), config, 0, vec![Address::repeat_byte(1)]);
    let mut second = Follower::new(&rpc, rig.store.clone(), config, 0, vec![rig.echo]).await.unwrap();
    catch_up(&mut second).await;
    catch_up(&mut first().await.unwrap()).await;
    let texts = ["a", "b", "c", "d", "e", "f", "g"];
    for text in texts {
        rig.emit(text).await;
        // A new follower reads the head at once.
        let updates = catch_up(&mut first().await.unwrap()).await;
        assert_matches!(&updates[..], [Update::Blocks { logs, .. }] if logs.is_empty(), "{updates:?}");
    }
    let before = endpoint.request_count();
    catch_up(&mut second).await;
    assert_eq!(rig.stored().await, texts);
    let requests = endpoint.request_count() - before;
    assert!(requests <= 2, "{requests} requests, where only the two rechecks need one");
}
