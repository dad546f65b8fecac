//! Vaults whose money ends, whose indexer stops paying, or whose payments a re-org undoes.

mod limits;
mod outages;
mod standby;
mod traffic;

use alloy::primitives::{B256, U256};
use alloy::providers::Provider as _;
use alloy::rpc::types::Filter;
use alloy::sol_types::SolEvent as _;
use iono_bindings::{IEscrow, IUsageBook};
use iono_e2e::s3::S3Server;
use iono_e2e::storage::StorageNetwork;
use iono_testkit::Proxy;
use iono_time::DAY;

use crate::storage::accounts::*;
use crate::storage::{amount, write};

#[tokio::test(flavor = "multi_thread")]
async fn a_deletion_that_unpaid_holders_refuse_does_not_end_their_rent() {
    let storage = network(3, 3_600, &[]).await;
    let fund = create_vault(&storage, "1", &[]).await;
    put(&storage, "kept", MEGABYTE).await;
    put(&storage, "large", 2 * MEGABYTE).await;
    until_paid(&storage).await;
    pass_days(&storage, 6).await;
    until_each(&storage, "the end of the money", |_, now| now.is_unpaid).await;

    // The indexer keeps the commit, and gives it to the holders when they are paid.
    storage.owner.expect_failure(&["storage", "rm", "bucket/large"]).await.unwrap();
    std::fs::remove_file(storage.network.dir().join("files/large")).unwrap();
    for days in [1, 8, 8] {
        pass_days(&storage, days).await;
    }
    top_up(&storage, fund, 60.0).await;
    assert_paid_once(&storage).await;
    assert_all_is_readable(&storage).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_owner_pays_without_an_indexer() {
    let mut storage = network(3, 3_600, &[]).await;
    let rpc = Proxy::to(storage.network.anvil.port()).await.unwrap();
    storage.holders[0].set("chain.rpc", &format!("['{}']", rpc.url())).unwrap();
    storage.holders[0].start(None).await.unwrap();
    create_vault(&storage, "50", &[]).await;
    put(&storage, "file", MEGABYTE).await;
    until_paid(&storage).await;
    storage.indexer.kill().await;
    pass_days(&storage, 20).await;

    // The first holder has the smallest debt, and cannot check a voucher.
    rpc.cut();
    storage.network.anvil.advance(10 * DAY).await.unwrap();
    until_each(&storage, "the debts", |place, now| now.is_unpaid && (place == 0 || now.owed > 3.9)).await;
    let debts = storage.storage(&["pay"]).await.unwrap();
    assert!(debts[0]["provider"] == 1 && debts[2]["is_paid"] == false, "{debts}");
    assert!((3.9..4.1).contains(&amount(&debts[2]["amount"])), "{debts}");
    let (_, message) = storage.owner.expect_failure(&["storage", "pay", "20"]).await.unwrap();
    assert!(message.contains("provider 1 takes no voucher"), "{message}");
    let what = format!("the payment of the others after `{message}`");
    until_each(&storage, &what, |place, now| now.is_unpaid == (place == 0)).await;
    assert_all_is_readable(&storage).await;

    rpc.restore();
    until_each(&storage, "the first holder's count", |_, now| now.owed > 3.9).await;
    storage.storage(&["pay", "20"]).await.unwrap();
    assert_eq!(storage.storage(&["pay", "20"]).await.unwrap(), serde_json::json!([]));
    storage.indexer.start(None).await.unwrap();
    assert_paid_once(&storage).await;
    put(&storage, "later", 100).await;
}

/// Replaces the blocks from the first one that has this event of `UsageBook`, and mines none until `check` has run.
async fn undo_since_first(storage: &StorageNetwork, event: B256, check: impl AsyncFnOnce()) {
    let anvil = &storage.network.anvil;
    anvil.mine_every(0).await.unwrap();
    // A block that is still under way would make the re-org too short. Anvil mines one at a time, so this one is the last.
    anvil.mine(1).await.unwrap();
    let filter = Filter::new().address(book_address(storage)).event_signature(event).from_block(0);
    let first_block = async || anvil.provider().get_logs(&filter).await.unwrap().first()?.block_number;
    assert!(first_block().await.is_some(), "there is nothing to undo");
    // A deep re-org ends with a block that restores the base fee. A daemon may have sent its transaction again by then.
    while let Some(first) = first_block().await {
        anvil.reorg(anvil.head().await.unwrap() + 1 - first).await.unwrap();
    }
    check().await;
    anvil.mine_every(1).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn channels_and_redemptions_come_back_after_a_reorg() {
    let storage = network(3, 3_600, &[]).await;
    let fund = create_vault(&storage, "50", &[]).await;
    put(&storage, "file", MEGABYTE).await;
    let has_no_channels = async || {
        assert_eq!(channels(&storage, fund).await.len(), 0);
        until_each(&storage, "the loss of the channels", |_, now| now.is_unpaid).await;
    };
    undo_since_first(&storage, IUsageBook::ChannelOpened::SIGNATURE_HASH, has_no_channels).await;
    until_paid(&storage).await;
    put(&storage, "later", 100).await;

    let redeemed = async || channels(&storage, fund).await.into_iter().map(|channel| dollars(channel.paid));
    pass_days(&storage, 10).await;
    until(&storage, "the redemptions", async || redeemed().await.all(|paid| paid > 1.3).then_some(())).await;
    let has_no_payments = async || assert!(redeemed().await.all(|paid| paid == 0.0));
    undo_since_first(&storage, IUsageBook::Redeemed::SIGNATURE_HASH, has_no_payments).await;
    until(&storage, "their repetition", async || redeemed().await.all(|paid| paid > 1.3).then_some(())).await;
    assert_paid_once(&storage).await;

    let escrow = IEscrow::new(storage.network.book.escrow, storage.network.anvil.provider());
    let all = channels(&storage, fund).await;
    assert_eq!(all.len(), 3);
    for channel in all {
        let ledger = escrow.ledgerOf(U256::from(channel.key.payee), U256::ONE).call().await.unwrap();
        assert!(ledger.net + ledger.fee == channel.paid && dollars(channel.paid) < 1.4, "{channel:?}");
    }
    assert_all_is_readable(&storage).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_top_up_of_the_debts_brings_a_vault_back() {
    let storage = network(3, 3_600, &[]).await;
    let fund = create_vault(&storage, "5", &[]).await;
    put(&storage, "file", MEGABYTE).await;
    until_paid(&storage).await;
    // The money is enough for twelve days, at each of them.
    pass_days(&storage, 10).await;
    until_paid(&storage).await;

    let server = S3Server::start(&storage.owner).await.unwrap();
    pass_days(&storage, 20).await;
    let unpaid = until_each(&storage, "the end of the money", |_, now| now.is_unpaid).await;
    let later = write(storage.network.dir(), "later", 100);
    for (key, file) in [("file", None), ("later", Some(later.as_ref()))] {
        let (body, status) = s3(&server, key, file).await;
        assert!(status == 403 && body.contains("AccountProblem"), "{key}: {status} {body:.500}");
    }
    for command in [["get", "bucket/file", "-"], ["put", &later, BUCKET]] {
        let (code, message) =
            storage.owner.expect_failure(&[&["storage"], &command[..]].concat()).await.unwrap();
        assert!(code == 6 && message.contains("iono usage top-up"), "{message}");
    }

    top_up(&storage, fund, unpaid.iter().map(|account| account.owed).sum::<f64>() - 5.0 + 0.6).await;
    assert_paid_once(&storage).await;
    assert_all_is_readable(&storage).await;
    assert_eq!(s3(&server, "file", None).await.1, 200);
    until(&storage, "a PUT", async || {
        (s3(&server, "later", Some(later.as_ref())).await.1 == 200).then_some(())
    })
    .await;
}
