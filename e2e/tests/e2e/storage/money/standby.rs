//! A standby replaces an indexer that the contract does not find silent, or that has left it no money.

use alloy::primitives::{B256, U256};
use iono_bindings::IUsageBook;
use iono_e2e::ServiceDaemon;
use iono_e2e::storage::{FREES_AT_ONCE, StorageNetwork};

use crate::storage::accounts::*;

/// A vault with a megabyte, whose indexer has paid a day's rent and is killed. Returns the fund and the standby.
async fn abandoned_vault(storage: &mut StorageNetwork) -> (B256, ServiceDaemon) {
    let standby = storage.standby().await.unwrap();
    let fund = create_vault(storage, "50", &["--standby", &standby.endpoint]).await;
    put(storage, "file", MEGABYTE).await;
    pass_days(storage, 1).await;
    until_paid(storage).await;
    storage.indexer.kill().await;
    (fund, standby)
}

/// The manager pings each day, and pays nothing.
async fn ping_until_takeover(storage: &StorageNetwork, fund: B256, standby: &ServiceDaemon) {
    let settings = fund_of(storage, fund).await.settings;
    let log = || standby.daemon.as_ref().unwrap().logs();
    for day in 1..=6 {
        send(storage, settings.manager, IUsageBook::pingCall {}).await;
        pass_days(storage, 1).await;
        if day == 3 {
            let has_asked = async || log().contains("asked the manager for the holders' rent").then_some(());
            until(storage, "the request for rent", has_asked).await;
        } else if day == 4 {
            assert_eq!(fund_of(storage, fund).await.settings.manager, settings.manager);
        }
    }
    let has_taken_over =
        async || (fund_of(storage, fund).await.settings.manager == settings.standby).then_some(());
    until(storage, "the takeover", has_taken_over).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_standby_takes_over_from_an_indexer_that_stops_paying() {
    let mut storage = network(3, 3_600, &[]).await;
    let (fund, standby) = abandoned_vault(&mut storage).await;
    ping_until_takeover(&storage, fund, &standby).await;
    assert_paid_once(&storage).await;
    assert_eq!(storage.storage(&["status"]).await.unwrap()["indexer"], standby.endpoint);
    put(&storage, "later", 100).await;

    // The first indexer comes back, and pays nothing. Its vouchers are redeemed before its channels end.
    storage.indexer.start(None).await.unwrap();
    let are_redeemed =
        async || channels(&storage, fund).await[..3].iter().all(|old| dollars(old.paid) > 0.13).then_some(());
    until(&storage, "the redemption on notice", are_redeemed).await;
    pass_days(&storage, 4).await;
    let are_closed = async || channels(&storage, fund).await[..3].iter().all(|old| old.closed).then_some(());
    until(&storage, "the end of the old channels", are_closed).await;
    assert_paid_once(&storage).await;

    // The owner names it again.
    storage.storage(&["init", "--indexer", &storage.indexer.endpoint]).await.unwrap();
    assert_paid_once(&storage).await;
    assert_all_is_readable(&storage).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_indexer_cannot_stay_by_reserving_all_money() {
    let mut storage = network(3, 3_600, &[]).await;
    let (fund, standby) = abandoned_vault(&mut storage).await;
    let money = fund_of(&storage, fund).await;
    let channel = channels(&storage, fund).await.remove(0);
    let raise = IUsageBook::raiseCall { key: channel.key, limit: (channel.limit + money.free).to() };
    // The indexer needs some days for this, within its daily limit. The owner's key does it at once.
    send(&storage, money.owner, raise).await;
    assert_eq!(fund_of(&storage, fund).await.free, U256::ZERO);

    ping_until_takeover(&storage, fund, &standby).await;
    let is_redeemed = async || (!channels(&storage, fund).await[0].paid.is_zero()).then_some(());
    until(&storage, "a notice, and the redemption", is_redeemed).await;
    assert_all_is_readable(&storage).await;
    pass_days(&storage, 3).await;
    assert_paid_once(&storage).await;
    put(&storage, "later", 100).await;
    assert_all_is_readable(&storage).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_standby_pays_for_removed_data_that_expired_before_it_took_over() {
    let mut storage = network(3, 3_600, &[]).await;
    let mut standby = storage.standby().await.unwrap();
    // The first indexer's channels keep 42 dollars until their notice ends.
    create_vault(&storage, "100", &[FREES_AT_ONCE, &["--standby", &standby.endpoint]].concat()).await;
    put(&storage, "kept", MEGABYTE).await;
    put(&storage, "removed", 4 * MEGABYTE).await;
    remove(&storage, "removed").await;
    until_paid(&storage).await;
    storage.indexer.kill().await;
    standby.kill().await;
    pass_days(&storage, 7).await;
    until_each(&storage, "the expiry", |_, now| now.bytes < 2 * MEGABYTE as u64).await;
    pass_days(&storage, 1).await;

    standby.start(None).await.unwrap();
    let all = until_paid(&storage).await;
    // Five megabytes for a week and one for a day cost 4.80 dollars.
    assert!(all.iter().all(|account| (4.79..4.83).contains(&account.paid)), "{all:?}");
    until_each_has_files(&storage, 1).await;
}
