//! A keeper in normal operation, during outages, and beside other keepers.

use std::time::Duration;

use alloy::primitives::{Bytes, address};
use alloy::providers::ext::AnvilApi as _;
use iono_primitives::{OrderState, Rate};
use iono_testkit::{Proxy, eventually};

use crate::support::{KeeperMarket, TEST_TIMEOUT};

#[tokio::test]
async fn an_order_without_bids_is_refunded() {
    let market = KeeperMarket::new().await;
    let keeper = market.keeper(10, None, "").await;
    let _daemon = keeper.run().await;
    let order =
        market.net.order(&market.tenant, market.wallet, Rate::from_hourly("0.1").unwrap()).await.unwrap();
    market.mine_until_resolved(order).await;
    assert_eq!(market.order_state(order).await, OrderState::Void);
}

#[tokio::test]
async fn a_transaction_leaves_the_journal_once_it_is_final_also_after_a_restart() {
    let market = KeeperMarket::new().await;
    let keeper = market.keeper(10, None, "").await;
    let store_url = format!("sqlite:{}", keeper.instance.dir.join("journal.db").display());
    keeper.instance.configure(&format!("store = '{store_url}'")).unwrap();
    let mut daemon = keeper.run().await;
    let before_restart = market.order().await;
    market.mine_until_resolved(before_restart).await;
    daemon.kill().await.unwrap();
    let _daemon = keeper.run().await;
    let after_restart = market.order().await;
    market.mine_until_resolved(after_restart).await;

    let store = iono_database::connect(&store_url, "matchmaker").await.unwrap();
    let is_in_journal = async |order| store.intent(&format!("resolve:{order}")).await.unwrap().is_some();
    assert!(is_in_journal(after_restart).await);
    market.net.anvil.mine(64).await.unwrap();
    let are_deleted = async || !is_in_journal(before_restart).await && !is_in_journal(after_restart).await;
    market.mine_until("both intents are deleted", Duration::from_secs(1), are_deleted).await;
}

#[tokio::test]
async fn an_order_older_than_its_seed_is_refunded() {
    let market = KeeperMarket::new().await;
    let order = market.order().await;
    // A chain without EIP-2935's history contract forgets after 256 blocks instead of 8,191.
    let history = address!("0000F90827F1C53a10cb7A02335B175320002935");
    market.net.anvil.provider().anvil_set_code(history, Bytes::new()).await.unwrap();
    market.net.anvil.mine(300).await.unwrap();
    let keeper = market.keeper(10, None, "").await;
    let _daemon = keeper.run().await;
    market.mine_until_resolved(order).await;
    assert_eq!(market.order_state(order).await, OrderState::Void);
}

#[tokio::test]
async fn two_keepers_resolve_each_order_once() {
    let market = KeeperMarket::new().await;
    let (first, second) = (market.keeper(10, None, "").await, market.keeper(11, None, "").await);
    let (a, b) = (first.run().await, second.run().await);
    for round in 1..=3 {
        let order = market.order().await;
        market.mine_until_resolved(order).await;
        assert_eq!(market.matches(order).await, (1, 1), "{}\n{}", a.logs(), b.logs());
        let fees = market.earned(first.key.address()).await + market.earned(second.key.address()).await;
        assert_eq!(fees % round, 0);
    }
    for daemon in [a, b] {
        assert!(!daemon.logs().contains("not possible now"), "{}", daemon.logs());
    }
}

#[tokio::test]
async fn an_outage_of_the_rpc_is_reported_and_orders_are_resolved_afterwards() {
    let market = KeeperMarket::new().await;
    let proxy = Proxy::to(market.net.anvil.port()).await.unwrap();
    let keeper = market.keeper(10, Some(proxy.url()), "").await;
    let mut daemon = keeper.run().await;
    proxy.cut();
    let order = market.order().await;
    market.net.anvil.mine(20).await.unwrap();
    eventually("red", TEST_TIMEOUT, || async {
        (http_status(&keeper.instance.ready_url()).await == 503).then_some(())
    })
    .await
    .unwrap();
    proxy.restore();
    market.mine_until_resolved(order).await;
    keeper.instance.until_ready(&mut daemon).await.unwrap();
    assert_eq!(market.order_state(order).await, OrderState::Matched);
}

async fn http_status(url: &str) -> u16 {
    iono_testkit::http::get(url).await.map(|response| response.status().as_u16()).unwrap_or(0)
}

#[tokio::test]
async fn a_second_daemon_with_the_same_key_is_refused() {
    let market = KeeperMarket::new().await;
    let keeper = market.keeper(10, None, "").await;
    let _first = keeper.run().await;
    let listen = "--set";
    let mut second =
        keeper.instance.launch().args([listen, "telemetry.listen=127.0.0.1:0", "run"]).start().unwrap();
    assert_eq!(second.wait(TEST_TIMEOUT).await.unwrap().code(), Some(1));
    assert!(second.logs().contains("another process already sends with"), "{}", second.logs());
}

#[tokio::test]
async fn status_and_check_report_earnings_and_missing_gas_money() {
    let market = KeeperMarket::new().await;
    let keeper = market.keeper(10, None, "").await;
    let findings = keeper.json("check").await;
    assert!(findings.as_array().unwrap().iter().all(|finding| finding["ok"] == true), "{findings}");

    let daemon = keeper.run().await;
    let order = market.order().await;
    market.mine_until_resolved(order).await;
    let memory = daemon.memory_kib().unwrap();
    assert!(memory < 80 * 1024, "{memory} KiB");
    let status = keeper.json("status").await;
    assert_eq!(status["keeper"], format!("{:#x}", keeper.key.address()));
    let earned: u64 = market.earned(keeper.key.address()).await;
    assert_eq!(status["earned"][1]["amount"], format!("{earned:#x}"), "{status}");

    market.net.anvil.fund(keeper.key.address(), 0).await.unwrap();
    let findings = keeper.json("check").await;
    let gas = findings.as_array().unwrap().iter().find(|finding| finding["name"] == "gas money").unwrap();
    assert!(gas["ok"] == false && gas["detail"].as_str().unwrap().contains("send gas money to"), "{gas}");
}

mod smoke {
    use super::*;

    #[tokio::test]
    async fn resolves_in_the_first_possible_block() {
        let market = KeeperMarket::new().await;
        let keeper = market.keeper(10, None, "").await;
        let daemon = keeper.run().await;
        let created = market.head().await + 1;
        let order = market.order().await; // order in `created`, bid in the next
        for _ in 0..2 {
            keeper.until_followed(market.head().await).await;
            market.net.anvil.mine(1).await.unwrap();
        }
        // The head is the seed's block; the keeper's transaction makes the next one.
        let resolved =
            eventually("resolved", TEST_TIMEOUT, || async { market.is_matched(order).await.then_some(()) });
        resolved.await.unwrap_or_else(|error| panic!("{error}\n{}", daemon.logs()));
        assert_eq!(market.head().await, created + 4, "{}", daemon.logs());
        assert!(market.earned(keeper.key.address()).await > 0);
    }

    #[tokio::test]
    async fn works_with_postgres() {
        let postgres = iono_testkit::Postgres::start().unwrap();
        let market = KeeperMarket::new().await;
        let keeper = market.keeper(10, None, "").await;
        keeper.instance.configure(&format!("store = '{}'", postgres.url())).unwrap();
        for _ in 0..2 {
            let mut daemon = keeper.run().await;
            let order = market.order().await;
            market.mine_until_resolved(order).await;
            assert_eq!(market.order_state(order).await, OrderState::Matched, "{}", daemon.logs());
            daemon.kill().await.unwrap();
        }
        assert!(keeper.json("status").await["cursor"].as_u64().unwrap() > 0);
    }
}
