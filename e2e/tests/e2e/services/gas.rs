//! The ether that a service gets by default lasts, also on a chain where storage costs five times as much.

use iono_e2e::examples::HELLO_IMAGE;
use iono_e2e::services::{ServiceNetwork, TestService};
use iono_e2e::{Network, http};

#[tokio::test(flavor = "multi_thread")]
#[ignore = "is meant for Hardhat; `make soak PARTS=launch` runs it"]
async fn a_service_with_the_defaults_starts_and_moves_at_the_chains_prices() {
    let net = ServiceNetwork::start(Network::on_chosen_chain().await.unwrap(), 2).await.unwrap();
    let options = ["--image", HELLO_IMAGE, "--port", "8080", "--daily-limit", "20"];
    let service = TestService::up(&net.tenant, "shop", &options).await.unwrap();
    assert!(http::answers(&service.url, "hello").await);

    let first = service.serving().await.unwrap().remove(0);
    let leaving = net.providers.iter().find(|provider| provider.id == first.provider).unwrap();
    leaving.json(&["drain", "on", "--at", "2h"]).await.unwrap();
    service.until_serving(1, |replica| replica.provider != first.provider).await.unwrap();
    assert!(http::answers(&service.url, "hello").await);

    service.down().await.unwrap();
    assert_eq!(net.leases_left().await.unwrap(), 0);
}
