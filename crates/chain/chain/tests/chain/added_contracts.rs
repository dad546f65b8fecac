//! A store that has followed one contract goes on with two.

use alloy::network::TransactionBuilder as _;
use alloy::primitives::Address;
use alloy::providers::Provider as _;
use alloy::providers::ext::AnvilApi as _;
use alloy::rpc::types::TransactionRequest;
use iono_chain::{Follower, ListedBlocks, Update};
use iono_database::Change;
use iono_testkit::Anvil;

use crate::support::{Rig, catch_up};

const ADDED: Address = Address::repeat_byte(0xad);

async fn rig() -> Rig {
    let rig = Rig::new(Anvil::start().await.unwrap()).await;
    let code = rig.anvil.provider().get_code_at(rig.echo).await.unwrap();
    rig.anvil.provider().anvil_set_code(ADDED, code).await.unwrap();
    rig
}

async fn emit_added(rig: &Rig, text: &'static str) {
    let request = TransactionRequest::default().with_to(ADDED).with_input(text.as_bytes());
    let sent = rig.anvil.signing(&rig.anvil.key(0)).send_transaction(request).await.unwrap();
    sent.get_receipt().await.unwrap();
}

/// Follows to the head; returns the block to which it rolled back first.
async fn follow(rig: &Rig, contracts: &[Address]) -> Option<u64> {
    let follower = Follower::new(&rig.rpc(), rig.store.clone(), &rig.config, 0, contracts.to_vec()).await;
    match catch_up(&mut follower.unwrap().with_added_contracts()).await[0] {
        Update::Rollback { to } => Some(to),
        Update::Blocks { .. } => None,
    }
}

#[tokio::test]
async fn earlier_logs_of_an_added_contract_are_read_and_documents_stay() {
    for has_record in [true, false] {
        let rig = rig().await;
        rig.emit("a").await;
        let last_complete = rig.anvil.provider().get_block_number().await.unwrap();
        emit_added(&rig, "b").await;
        rig.emit("c").await;
        rig.anvil.mine(40).await.unwrap();
        if has_record {
            follow(&rig, &[rig.echo]).await;
        } else {
            catch_up(&mut rig.follower().await).await;
        }
        rig.store.change(&[Change::put("secrets", "seed", &7).unwrap()]).await.unwrap();
        assert_eq!(rig.stored().await, ["a", "c"]);

        assert_eq!(follow(&rig, &[rig.echo, ADDED]).await, Some(last_complete));
        assert_eq!(rig.stored().await, ["a", "b", "c"]);
        assert_eq!(rig.store.document("secrets", "seed").await.unwrap().unwrap().body, 7);
        assert_eq!(follow(&rig, &[rig.echo, ADDED]).await, None, "once is enough");
    }
}

#[tokio::test]
async fn old_blocks_that_are_not_listed_are_skipped_until_they_are_needed() {
    let mut rig = rig().await;
    rig.config.max_range = 5;
    let mut blocks = Vec::new();
    for text in ["a", "b", "c", "d"] {
        rig.emit(text).await;
        blocks.push(rig.anvil.provider().get_block_number().await.unwrap());
        rig.anvil.mine(40).await.unwrap();
    }
    let follow = async |until| {
        let follower = Follower::new(&rig.rpc(), rig.store.clone(), &rig.config, 0, vec![rig.echo]).await;
        let listed = ListedBlocks::new(until, vec![blocks[1]]);
        catch_up(&mut follower.unwrap().with_listed_blocks(listed).with_added_contracts()).await;
        rig.stored().await
    };
    assert_eq!(follow(blocks[3]).await, ["b", "d"]);
    assert_eq!(follow(blocks[3]).await, ["b", "d"]);
    assert_eq!(follow(blocks[2]).await, ["b", "c", "d"]);
}

#[tokio::test]
async fn blocks_that_an_earlier_release_stored_are_read_again() {
    let rig = rig().await;
    emit_added(&rig, "a").await;
    follow(&rig, &[rig.echo, ADDED]).await;
    emit_added(&rig, "b").await;
    rig.emit("c").await;
    catch_up(&mut rig.follower().await).await;
    assert_eq!(rig.stored().await, ["a", "c"]);
    follow(&rig, &[rig.echo, ADDED]).await;
    assert_eq!(rig.stored().await, ["a", "b", "c"]);
}
