//! An idle Slark node makes few requests to its RPC endpoint.

use iono_testkit::{PublicRpc, idle};

use crate::support::Market;

#[tokio::test(flavor = "multi_thread")]
async fn an_idle_slark_node_makes_few_requests() {
    let market = Market::new().await;
    let (anvil, node) = (&market.net.anvil, market.node(1).await);
    let endpoint = PublicRpc::to(&anvil.url()).await.unwrap();
    node.instance.use_rpc(&endpoint.url()).unwrap();
    let daemon = node.start(None);
    market.until_committed(&node, &daemon).await;
    idle::check_requests("Slark node", anvil, &endpoint).await.unwrap();
}
