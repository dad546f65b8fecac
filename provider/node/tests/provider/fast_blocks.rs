//! The provider on a chain with five blocks a second, behind an endpoint that is 80 ms away.

mod smoke {
    use std::time::Duration;

    use iono_testkit::{Devnet, Fault, PublicRpc};

    use crate::common::Market;

    /// The longest window that the market allows, so that a busy machine bids in time.
    const BID_BLOCKS: u8 = 64;
    /// A daemon needs a hundred regular blocks to recognise a fast chain, and a busy machine may interrupt them.
    const RECOGNITION_TIMEOUT: Duration = Duration::from_secs(240);

    #[tokio::test(flavor = "multi_thread")]
    async fn a_lease_is_won_served_and_closed_on_fast_blocks() {
        let devnet = Devnet::mining().await.unwrap();
        devnet.set_bid_blocks(BID_BLOCKS).await.unwrap();
        let endpoint = PublicRpc::to(&devnet.anvil.url()).await.unwrap();
        endpoint.misbehave(&[Fault::Latency(Duration::from_millis(80))]);
        let mut market = Market::on(devnet, Some(endpoint.url())).await;
        market.set.push("chain.poll_ms=500".to_owned());
        let rent = async {
            let daemon = market.start().await;
            daemon.logged("the chain is fast", RECOGNITION_TIMEOUT).await.unwrap();
            let ordered = market.served_lease("fast").await;
            market.assert_once(ordered.lease).await;
            market.close_and_wait(ordered.lease).await;
        };
        market.devnet.anvil.with_fast_blocks(rent).await.unwrap();
    }
}
