//! `provider replace-hot-key` under a running lease.

use alloy::primitives::{Address, U256};
use alloy::providers::Provider as _;
use alloy::signers::local::PrivateKeySigner;
use alloy::sol_types::SolCall as _;
use iono_bindings::{ILeaseBook, IProviderAccount, IProviderRegistry, ProviderRecord};
use iono_identity::keystore;
use iono_primitives::LeaseState;
use iono_testkit::contract_wallet::ContractWallet;

use crate::common::{Market, TEST_TIMEOUT};

async fn record(market: &Market) -> ProviderRecord {
    let registry =
        IProviderRegistry::new(market.devnet.book.provider_registry, market.devnet.anvil.provider());
    registry.record(market.me.into()).call().await.unwrap()
}

fn stored_key(market: &Market) -> Address {
    keystore::address(&market.dir.join("hot-key.json")).unwrap().unwrap()
}

async fn is_retiring(market: &Market, key: Address) -> bool {
    let registry =
        IProviderRegistry::new(market.devnet.book.provider_registry, market.devnet.anvil.provider());
    !registry.keyReplacedAt(market.me.into(), key).call().await.unwrap().is_zero()
}

#[tokio::test(flavor = "multi_thread")]
async fn the_old_key_serves_until_a_contract_has_sent_the_replacement() {
    let market = Market::open().await;
    let devnet = &market.devnet;
    let safe = ContractWallet::new(&devnet.anvil).await.unwrap();
    let registry = IProviderRegistry::new(devnet.book.provider_registry, devnet.anvil.provider());
    let account = registry.accountOf(market.me.into()).call().await.unwrap();
    devnet
        .send(&market.owner, account, IProviderAccount::offerOwnershipCall { to: safe.address })
        .await
        .unwrap();
    safe.call(account, U256::ZERO, &IProviderAccount::acceptOwnershipCall {}.abi_encode()).await.unwrap();
    let file = market.dir.join("unsigned.json");
    let owner = format!("--unsigned-for={}", safe.address);
    let to_file = format!("--unsigned-file={}", file.display());
    let replace = ["replace-hot-key", &market.hot.address().to_string(), &owner, &to_file];

    market.succeeds(&replace).await;
    market.fails_with(&["register", &owner, &to_file], "provider replace-hot-key").await;
    let mut daemon = market.start().await;
    assert_eq!(market.succeeds(&["status"]).await["hot_key"], serde_json::json!(market.hot.address()));

    assert_eq!(safe.execute(&file).await.unwrap(), "send_ether, set_record");
    assert!(daemon.wait(TEST_TIMEOUT).await.unwrap().success());
    assert_eq!(market.succeeds(&replace).await["hot_key"], serde_json::json!(stored_key(&market)));
    assert!(!file.exists());

    market.succeeds(&["--set", "public.compute=basic", "set-record", &owner, &to_file]).await;
    assert_eq!(safe.execute(&file).await.unwrap(), "set_record");
    assert_eq!(record(&market).await.hotKey, stored_key(&market));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lease_goes_on_after_a_replacement_by_hand_and_after_a_lost_key() {
    let market = Market::open().await;
    let mut daemon = market.start().await;
    let ordered = market.lease_with_file().await;
    daemon.terminate(TEST_TIMEOUT).await.unwrap();
    let [key, passphrase] = market.owner_options().await;
    let keystore = market.dir.join("hot-key.json");
    let old_keystore = market.dir.join("old.json");
    let second = PrivateKeySigner::random();
    std::fs::rename(&keystore, &old_keystore).unwrap();
    market.instance.write_hot_key(&second).await.unwrap();
    market.fails_with(&["set-record", &key, &passphrase], "provider replace-hot-key").await;

    let by_hand = ProviderRecord { hotKey: second.address(), ..record(&market).await };
    let call = IProviderRegistry::setRecordCall { provider: market.me.into(), record: by_hand };
    market.devnet.send(&market.owner, market.devnet.book.provider_registry, call).await.unwrap();
    market.fails_with(&["check"], "another hot key has sealed").await;
    let replace = ["replace-hot-key", &market.hot.address().to_string(), &key, &passphrase];
    market.fails_with(&replace, "--old-key").await;
    market.succeeds(&[&replace[..], &["--old-key", old_keystore.to_str().unwrap()]].concat()).await;
    assert_eq!(stored_key(&market), second.address());
    let mut daemon = market.start().await;
    assert_eq!(market.read_file(&ordered).await, "precious");
    daemon.terminate(TEST_TIMEOUT).await.unwrap();

    std::fs::remove_file(&keystore).unwrap();
    market.succeeds(&["replace-hot-key", &second.address().to_string(), "--lost", &key, &passphrase]).await;
    let _daemon = market.start().await;
    market.until_state(ordered.lease, LeaseState::Paused).await;
    market.serve(&ordered).await;
    assert_eq!(market.read_file(&ordered).await, "precious");
    assert!(is_retiring(&market, market.hot.address()).await);
    assert!(is_retiring(&market, second.address()).await);
    market.close_and_wait(ordered.lease).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_replacement_that_is_killed_after_each_step_leaves_the_lease_untouched() {
    let market = Market::open().await;
    let mut daemon = market.start().await;
    let ordered = market.lease_with_file().await;
    let containers = market.containers(ordered.lease).await;
    let [key, passphrase] = market.owner_options().await;
    let replace = ["replace-hot-key", &market.hot.address().to_string(), &key, &passphrase];

    for step in ["keystore", "gas", "record", "the old key's ether"] {
        assert!(market.command_dies("setup.after_step", &replace).await, "{step}");
    }
    let new = stored_key(&market);
    market.succeeds(&replace).await;
    assert_ne!(new, market.hot.address());
    assert_eq!(record(&market).await.hotKey, new);
    assert!(is_retiring(&market, market.hot.address()).await);
    let chain = market.devnet.anvil.provider();
    let left_wei = chain.get_balance(market.hot.address()).await.unwrap();
    assert!(left_wei * U256::from(1_000) < chain.get_balance(new).await.unwrap(), "{left_wei}");

    assert!(daemon.wait(TEST_TIMEOUT).await.unwrap().success());
    let daemon = market.start().await;
    daemon.logged("sealed with the new hot key", TEST_TIMEOUT).await.unwrap();
    assert_eq!(market.read_file(&ordered).await, "precious");
    market.active_lease("with the new key").await;
    assert_eq!(market.containers(ordered.lease).await, containers);
    assert_eq!(
        market.count::<ILeaseBook::LeasePaused>(market.devnet.book.lease_book, ordered.lease).await,
        0
    );
    market.close_and_wait(ordered.lease).await;
}
