//! An idle matchmaker makes few requests to its RPC endpoint.

use iono_testkit::{PublicRpc, idle};

use crate::support::KeeperMarket;

#[tokio::test(flavor = "multi_thread")]
async fn an_idle_matchmaker_makes_few_requests() {
    let market = KeeperMarket::new().await;
    let endpoint = PublicRpc::to(&market.net.anvil.url()).await.unwrap();
    let _daemon = market.keeper(5, Some(endpoint.url()), "").await.run().await;
    idle::check_requests("matchmaker", &market.net.anvil, &endpoint).await.unwrap();
}
