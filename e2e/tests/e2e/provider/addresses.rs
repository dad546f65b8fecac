//! Leases a public address, with a port that the tenant chooses.

use iono_e2e::market::TEST_TIMEOUT;
use iono_e2e::{Market, Network, ProviderPlan, hello, http};
use iono_primitives::LeaseState;

/// A loopback address, which needs no setup on this machine.
const ADDRESS: &str = "127.77.0.1";

#[tokio::test(flavor = "multi_thread")]
async fn a_leased_address_belongs_to_one_tenant_who_chooses_its_ports() {
    let mut network = Network::start().await.unwrap();
    hello::build(network.engine).await.unwrap();
    let matchmaker = network.matchmaker("matchmaker").await.unwrap();
    let without = network.provider(ProviderPlan::new("without")).await.unwrap();
    let mut provider = network.provider(ProviderPlan::new("with")).await.unwrap();
    provider.reconfigure(&format!("public.addresses = ['{ADDRESS}']")).unwrap();
    provider.run().await.unwrap();
    let tenant = network.tenant("tenant").await.unwrap();
    let mut market = Market { network, matchmaker, provider, tenant };

    let port = iono_testkit::free_port().unwrap();
    let original =
        std::fs::read_to_string(hello::manifest(market.network.dir(), "leased", 1).unwrap()).unwrap();
    let exposed = format!(
        "- global: true\n      - port: 8080\n        as: {port}\n        to:\n          - global: true\n            ip: mine"
    );
    let text = original.replacen("- global: true", &exposed, 1).replacen(
        "services:",
        "endpoints:\n  mine: {kind: ip}\nservices:",
        1,
    );
    let file = market.network.dir().join("leased.yaml");
    std::fs::write(&file, text).unwrap();
    let deploy = ["deploy", file.to_str().unwrap(), "--token", "1"];
    let deployed = market.tenant.json(&deploy).await.unwrap();
    assert_eq!(deployed["provider"], market.provider.id, "the other has no address ({})", without.id);
    assert_eq!(deployed["ips"], serde_json::json!([ADDRESS]));
    let url = format!("http://{ADDRESS}:{port}/");
    assert!(http::answers(&url, "leased").await, "{deployed:#}");

    // There is only one address, so the next deployment is refused before any payment.
    let (code, stderr) = market.tenant.expect_failure(&deploy).await.unwrap();
    assert!(code != 0 && stderr.contains("free addresses to lease"), "{code}: {stderr}");

    // The lease keeps the address over a restart, and frees it at its end.
    let lease = deployed["lease"].as_u64().unwrap();
    market.provider.daemon().unwrap().terminate(TEST_TIMEOUT).await.unwrap();
    market.provider.run().await.unwrap();
    let served = || async { http::answers(&url, "leased").await.then_some(()) };
    iono_testkit::eventually("the address again", TEST_TIMEOUT, served).await.unwrap();
    market.close(lease).await.unwrap();
    assert_eq!(market.state(lease).await.unwrap(), Some(LeaseState::Closed));
    assert!(!http::answers(&url, "").await);
    market.check_accounts().await.unwrap();
}
