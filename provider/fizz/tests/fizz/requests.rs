//! An idle light node makes few requests to its RPC endpoint.

use iono_testkit::{PublicRpc, idle};

use crate::common::Subnet;

#[tokio::test(flavor = "multi_thread")]
async fn an_idle_light_node_makes_few_requests() {
    let subnet = Subnet::open().await;
    let (anvil, file) = (&subnet.devnet.anvil, subnet.config("fizz"));
    let endpoint = PublicRpc::to(&anvil.url()).await.unwrap();
    let settings = std::fs::read_to_string(&file).unwrap();
    std::fs::write(&file, settings.replace(&anvil.url(), &endpoint.url())).unwrap();
    let _daemons = (subnet.gateway().await, subnet.light_node().await);
    idle::check_requests("light node", anvil, &endpoint).await.unwrap();
}
