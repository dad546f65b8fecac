//! What a tenant sees of the gas in providers' prices, behind a node of the OP stack and when gas is dear.

use iono_e2e::cli::{number, text};
use iono_e2e::jobs::{ended, run};
use iono_e2e::{Market, Network, ProviderPlan, hello, http};
use iono_testkit::{Fault, PublicRpc};
use serde_json::Value;

/// A market whose daemons see the chain with these faults.
async fn market_behind(faults: &[Fault]) -> (Market, PublicRpc) {
    let mut network = Network::start().await.unwrap();
    let endpoint = PublicRpc::to(&network.anvil.url()).await.unwrap();
    endpoint.misbehave(faults);
    network.rpc = endpoint.url();
    (Market::open_on(network, ProviderPlan::new("fair")).await.unwrap(), endpoint)
}

fn amount(document: &Value, pointer: &str) -> f64 {
    text(document, pointer).unwrap().parse().unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn the_defaults_get_a_lease_at_five_gwei() {
    let (market, _endpoint) = market_behind(&[Fault::HighTips(4)]).await;
    let manifest = hello::manifest(market.network.dir(), "dear", 1).unwrap();
    let quote = market.tenant.json(&["quote", &manifest]).await.unwrap();
    assert!((1.5..2.2).contains(&quote["provider_gas_dollars"].as_f64().unwrap()), "{quote:#}");
    let quoted = quote["price_lists"]["dollars_per_hour"]["median"].as_f64().unwrap();
    let deployed = market.tenant.json(&["deploy", &manifest]).await.unwrap();
    assert!((amount(&deployed, "/rate_per_hour") - quoted).abs() < 0.2, "{quote:#}\n{deployed:#}");

    let folder = tempfile::tempdir().unwrap();
    let (code, _, stderr) = ended(run(&market.tenant, folder.path(), "--json", "true")).await.unwrap();
    assert_eq!(code, 0, "{stderr}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lease_on_the_op_stack_pays_its_gas_once_when_it_is_extended() {
    let (market, endpoint) = market_behind(&Fault::OP_STACK).await;
    let tenant = market.network.tenant_at("ann", &endpoint.url()).await.unwrap();
    let manifest = hello::manifest(market.network.dir(), "once", 1).unwrap();
    let deployed = tenant.json(&["deploy", &manifest]).await.unwrap();
    assert!(amount(&deployed, "/rate_per_hour") > 0.1, "{deployed:#}");
    let lease = number(&deployed, "/lease").unwrap();
    let containers = market.containers(lease).await.unwrap();

    // A day's rent is between six and seven cents. At the first rate the day would cost over four dollars.
    let extended = tenant.json(&["extend", &lease.to_string(), "24h"]).await.unwrap();
    assert!((0.06..0.08).contains(&amount(&extended, "/locked")), "{extended:#}");

    let (_, stderr) = tenant.expect_failure(&["deploy", &manifest, "--duration", "1m"]).await.unwrap();
    let bids = tenant.json(&["bids", &(lease + 1).to_string()]).await.unwrap();
    assert!(bids.to_string().contains("the gas for a lease costs"), "{bids:#}\n{stderr}");

    assert_eq!(market.containers(lease).await.unwrap(), containers, "a new rate restarts nothing");
    assert!(http::answers(&text(&deployed, "/urls/0").unwrap(), "once").await);
}
