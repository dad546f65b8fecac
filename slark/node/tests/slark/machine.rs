//! A node whose machine has changed.

use alloy::primitives::U256;
use iono_bindings::ISlarkRegistry;
use iono_testkit::{free_port, http};

use crate::support::Market;

#[tokio::test]
async fn a_node_on_an_empty_folder_and_another_port_is_not_ready_and_keeps_its_commitment() {
    let market = Market::new().await;
    let node = market.node(1).await;
    let mut daemon = node.start(None);
    market.until_committed(&node, &daemon).await;
    daemon.kill().await.unwrap();
    let registry = ISlarkRegistry::new(market.deployment.registry, market.net.anvil.provider());
    let tip = async || registry.anchorAt(U256::from(node.number), U256::MAX).call().await.unwrap().tip;
    let committed = tip().await;

    let empty = market.net.dir().join("empty").display().to_string();
    node.instance.configure(&format!("data_dir = '{empty}'")).unwrap();
    let other_port = format!("127.0.0.1:{}", free_port().unwrap());
    node.instance.configure(&format!("operator.listen = '{other_port}'")).unwrap();
    let _daemon = node.start(None);
    let ready = node.instance.ready_url();
    http::until_check_fails(&ready, "secrets", &empty).await.unwrap();
    http::until_check_fails(&ready, "endpoint", &node.endpoint).await.unwrap();
    assert_eq!(tip().await, committed);
    let findings = node.json("check").await;
    let secrets = findings.as_array().unwrap().iter().find(|finding| finding["name"] == "secrets");
    assert_eq!(secrets.unwrap()["ok"], false, "{findings:#}");
}
