//! A lease on real parts: order, bid, match, confirmation, manifest, HTTP 200; after the close nothing is left.

use alloy::primitives::aliases::{U40, U80};
use alloy::primitives::{B256, U256};
use alloy::sol_types::SolValue as _;
use iono_bindings::{ILeaseBook, IOrderBook, Quote};
use iono_host::config::{Config, Role};
use iono_lease_api::{QuoteRequest, SaltedManifest};
use iono_primitives::LeaseState;
use iono_primitives::money::format_decimal;
use iono_provider::chain_client::ChainClient;
use iono_provider::settlement::settle_and_cash_out;
use iono_provider_testkit::{PlacedOrder, hello, spec};
use iono_testkit::{docker, eventually};
use serde_json::json;

use crate::common::{Market, TEST_TIMEOUT};

#[tokio::test(flavor = "multi_thread")]
async fn from_an_order_to_http_200_and_back_to_nothing() {
    let market = Market::open().await;
    let mut daemon = market.start().await;
    let ordered = market.served_lease("nonce-4711").await;
    let (lease, book) = (ordered.lease, &market.devnet.book);
    assert_eq!(market.count::<IOrderBook::BidPlaced>(book.order_book, lease).await, 1);
    assert_eq!(market.count::<ILeaseBook::LeaseConfirmed>(book.lease_book, lease).await, 1);
    assert_eq!(market.containers(lease).await.len(), 1);

    let client = market.client().await;
    // The service may answer before its container is reported as ready.
    let when_ready = async || client.status(lease).await.ok().filter(|status| status.services[0].ready == 1);
    let status = eventually("a replica that is ready", TEST_TIMEOUT, when_ready).await.unwrap();
    assert!(status.services[0].urls[0].contains(&format!("web-{lease}.apps.localhost")), "{status:?}");
    let answer = client.why_no_bid(ordered.lease.into()).await.unwrap();
    assert!(answer.rate.is_some(), "{answer:?}");

    // Less than an hour is left of the paid one: the metrics count the lease at every threshold. Its tenant is
    // warned only in the last quarter.
    ending(&market, 1).await;
    assert_eq!(client.status(lease).await.unwrap().warnings, []);

    // A restart leaves the workload alone and serves it again.
    let before = market.containers(lease).await;
    daemon.terminate(TEST_TIMEOUT).await.unwrap();
    assert_eq!(market.containers(lease).await, before);
    let mut daemon = market.start().await;
    market.until_served(&ordered).await;
    assert_eq!(market.containers(lease).await, before);

    // Half of the hour is used.
    market.devnet.anvil.advance(1_800).await.unwrap();
    market.close(lease).await;
    market.until_state(lease, LeaseState::Closed).await;
    market.until_removed(lease).await;
    assert!(!market.is_served(&ordered).await);
    ending(&market, 0).await;

    // The rest is paid when the holdback is over.
    market.devnet.anvil.advance(30 * 24 * 3_600).await.unwrap();
    let (done, earnings, error) = market.command(&["earnings"]).await;
    assert!(done, "{error}");
    assert!(earnings.as_array().is_some_and(|tokens| tokens.len() == 2), "{earnings}");
    let (done, cashed, error) = market.command(&["cash-out"]).await;
    assert!(done && cashed.as_array().is_some_and(|tokens| !tokens.is_empty()), "{cashed} {error}");

    // Other tools write keystores that do not name their address.
    let file = market.dir.join("hot-key.json");
    let mut keystore: serde_json::Value = serde_json::from_slice(&std::fs::read(&file).unwrap()).unwrap();
    assert!(keystore.as_object_mut().unwrap().remove("address").is_some());
    std::fs::write(&file, keystore.to_string()).unwrap();

    // Cash-outs stay in the list, and are all that was earned. The second call reads only the newest blocks.
    let paid = format_decimal(market.cash_outs().await.into_iter().sum(), 6);
    for _ in 0..2 {
        let (done, after, error) = market.command(&["earnings"]).await;
        assert!(done, "{error}");
        let (before, after) = (&earnings[1], &after[1]);
        assert_eq!(
            (&after["paid_out"], &after["net"], &after["ledger"]),
            (&json!(paid), &json!(paid), &json!("0"))
        );
        assert_eq!((&before["paid_out"], &before["net"]), (&json!("0"), &json!(paid)));
    }
    daemon.terminate(TEST_TIMEOUT).await.unwrap();
}

/// A transaction's block may be newer than the one that the daemon follows.
#[tokio::test(flavor = "multi_thread")]
async fn a_cash_out_takes_what_its_own_settlement_earned() {
    let market = Market::open().await;
    let mut daemon = market.start().await;
    let ordered = market.active_lease("earned").await;
    daemon.terminate(TEST_TIMEOUT).await.unwrap();
    market.devnet.anvil.advance(30 * 24 * 3_600).await.unwrap();

    let config = Config::load(Role::Provider, &market.instance.config, &[]).unwrap();
    let chain = ChainClient::open(&config, market.hot.clone()).await.unwrap();
    chain.reader.follow(Some(chain.reader.head().await.unwrap().number));
    let (leases, tokens) = ([ordered.lease], [market.devnet.dollar_id()]);
    let cash_out = || settle_and_cash_out(&chain.sender, &chain.reader, market.me, &leases, &tokens);
    let cashed = cash_out().await.unwrap();
    assert_eq!(vec![cashed[0].amount], market.cash_outs().await);
    assert_eq!(cash_out().await.unwrap(), vec![]);
    chain.close().await;
    market.wipe_engine().await;
}

/// Waits until the metrics count so many leases whose paid time ends.
async fn ending(market: &Market, count: usize) {
    eventually("the gauge of ending leases", TEST_TIMEOUT, || async {
        let text = iono_testkit::http::get(market.instance.metrics_url()).await.ok()?.text().await.ok()?;
        let line = |hours| format!("iono_host_leases_ending{{hours=\"{hours}\"}} {count}\n");
        [24, 6, 1].into_iter().all(|hours| text.contains(&line(hours))).then_some(())
    })
    .await
    .unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_manifest_that_does_not_match_the_order_is_refused() {
    let market = Market::open().await;
    let _daemon = market.start().await;
    let ordered = market.active_lease("mine").await;
    let client = market.client().await;
    let refused = async |manifest: &SaltedManifest| {
        let error = client.put_manifest(ordered.lease, manifest).await.unwrap_err();
        error.code().map(str::to_owned)
    };
    let other = SaltedManifest::new(ordered.manifest.salt(), hello("other", 1, docker::HELLO));
    assert_eq!(refused(&other).await.as_deref(), Some("manifest_mismatch"));
    let salted = SaltedManifest::new(B256::random(), ordered.manifest.manifest().clone());
    assert_eq!(refused(&salted).await.as_deref(), Some("manifest_mismatch"));
    // The hash matches, but the manifest needs more than was ordered.
    let greedy = SaltedManifest::new(B256::random(), hello("mine", 9, docker::HELLO));
    let call = ILeaseBook::setManifestHashCall { lease: ordered.lease.into(), manifestHash: greedy.hash() };
    market.devnet.send(&market.key, market.devnet.book.lease_book, call).await.unwrap();
    assert_eq!(refused(&greedy).await.as_deref(), Some("exceeds_order"));
    assert!(market.containers(ordered.lease).await.is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lease_gets_more_resources_by_the_providers_quote() {
    let market = Market::open().await;
    let _daemon = market.start().await;
    let ordered = market.served_lease("before").await;
    let manifest = SaltedManifest::new(B256::random(), hello("after", 2, docker::HELLO));
    let spec = spec(&manifest);
    let client = market.client().await;
    let request = QuoteRequest { spec: spec.abi_encode().into(), max_rate: Some("1".to_owned()) };
    let error = client.quote(ordered.lease, &request).await.unwrap_err();
    assert_eq!(error.code(), Some("no_quote"), "{error}");
    let quote = client.quote(ordered.lease, &QuoteRequest { max_rate: None, ..request }).await.unwrap();
    let update = ILeaseBook::updateCall {
        quote: Quote {
            lease: U256::from(quote.lease.0),
            version: quote.version,
            oldRate: U80::from(quote.old_rate.parse::<u128>().unwrap()),
            specHash: quote.spec_hash,
            rate: U80::from(quote.rate.parse::<u128>().unwrap()),
            expiry: U40::from(quote.expiry),
        },
        spec,
        signature: quote.signature.clone(),
    };
    market.devnet.send(&market.key, market.devnet.book.lease_book, update).await.unwrap();
    let updated = PlacedOrder { manifest, nonce: "after".to_owned(), ..ordered };
    // The old manifest is served until the new one arrives.
    assert_eq!(market.containers(updated.lease).await.len(), 1);
    market.serve(&updated).await;
    market.until_containers(updated.lease, 2).await;
    assert_eq!(market.words(updated.lease).await.rate.to_string(), quote.rate);
    market.close_and_wait(updated.lease).await;
}
