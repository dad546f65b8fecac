//! A provider that may not bid says why, and updates its own profile where that is enough.

use alloy::primitives::U256;
use iono_bindings::IStakingManager;
use iono_testkit::eventually;
use iono_time::DAY;

use crate::common::{Market, TEST_TIMEOUT};

impl Market {
    /// Waits until the status of bidding contains this text.
    async fn until_bidding(&self, text: &str) {
        eventually(&format!("bidding: {text}"), TEST_TIMEOUT, || async {
            let (_, status, _) = self.command(&["status"]).await;
            status["bidding"].as_str().is_some_and(|bidding| bidding.contains(text)).then_some(())
        })
        .await
        .unwrap();
    }

    /// Waits until the metric names this reason. The bidding loop sets it, so the status can be ahead of it.
    async fn until_counted_as(&self, dimension: &str) {
        let line = format!("iono_provider_not_bidding{{dimension=\"{dimension}\"}} 1");
        eventually(&line, TEST_TIMEOUT, || async {
            let response = iono_testkit::http::get(self.instance.metrics_url()).await.unwrap();
            response.text().await.unwrap().contains(&line).then_some(())
        })
        .await
        .unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_provider_with_too_little_stake_bids_after_a_delegation() {
    let mut market = Market::open().await;
    // The test moves the chain's clock a day ahead.
    market.set.push("bidding.max_clock_skew=7d".to_owned());
    let (devnet, staking) = (&market.devnet, market.devnet.book.staking_manager);
    let me = U256::from(market.me.0);
    for tier in 1..=7 {
        let tokens = U256::from(1_000_400) * U256::from(10).pow(U256::from(18));
        let call = IStakingManager::setTierStakeCall { tier: U256::from(tier), tokens };
        devnet.send(&devnet.admin(), staking, call).await.unwrap();
    }
    let daemon = market.start().await;
    market.until_bidding("no: the stake is below").await;
    market.until_counted_as("standing").await;
    drop(daemon);

    devnet.delegate(&devnet.anvil.key(7), staking, me, 400).await.unwrap();
    devnet.anvil.advance(DAY).await.unwrap();
    let _daemon = market.start().await;
    market.until_bidding("yes").await;

    assert!(market.command(&["drain", "on"]).await.0);
    market.until_bidding("no: ").await;
    assert!(market.is_ready().await, "its tenants are served");
    assert!(market.command(&["drain", "off"]).await.0);
    market.until_bidding("yes").await;
}
