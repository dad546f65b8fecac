//! An idle light node makes few requests to its RPC endpoint.

use iono_testkit::{PublicRpc, idle};

use crate::common::Subnet;

#[tokio::test(flavor = "multi_thread")]
async fn an_idle_light_node_makes_few_requests() {
    let subnet = Subnet::open().await;
    let anvil = &subnet.devnet.anvil;
    let endpoint = PublicRpc::to(&anvil.url()).await.unwrap();
    subnet.fizz.use_rpc(&endpoint.url()).unwrap();
    let _daemons = (subnet.gateway().await, subnet.light_node().await);
    idle::check_requests("light node", anvil, &endpoint).await.unwrap();
}
