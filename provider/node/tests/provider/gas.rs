//! Gas in a provider's bids and earnings, and its commands when the hot key has no ether.

use alloy::primitives::U256;
use alloy::providers::Provider as _;
use iono_primitives::money::parse_decimal;
use iono_testkit::eventually;

use crate::common::{Market, TEST_TIMEOUT};

/// The shipped `functions.native_price`.
const DOLLARS_PER_ETHER: u64 = 2_000;

#[tokio::test(flavor = "multi_thread")]
async fn without_ether_a_command_fails_with_the_address_and_is_not_sent_later() {
    let market = Market::open().await;
    let anvil = &market.devnet.anvil;
    let hot_key = market.hot.address();
    let assert_fails = async |command: &[&str]| {
        let ended = tokio::time::timeout(TEST_TIMEOUT, market.command(command)).await;
        let (is_done, _, error) = ended.expect("the command hangs");
        assert!(
            !is_done && error.contains(&format!("{hot_key} has too little ether")),
            "{command:?}: {error}"
        );
    };
    let mut daemon = market.start().await;
    anvil.fund(hot_key, 0).await.unwrap();
    assert_fails(&["drain", "on"]).await;
    assert_fails(&["rotate-pin"]).await;
    daemon.terminate(TEST_TIMEOUT).await.unwrap();
    assert_fails(&["drain", "on"]).await;

    anvil.fund(hot_key, 10_u128.pow(18)).await.unwrap();
    let _daemon = market.start().await;
    // A provider that drains would get no lease.
    market.active_lease("not drained").await;
    let (is_done, _, error) = market.command(&["rotate-pin"]).await;
    assert!(is_done, "{error}");
}

mod smoke {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn a_lease_pays_for_its_gas_and_a_tenant_who_leaves_it_unpaid_is_declined() {
        let mut market = Market::open().await;
        market.set.push("bidding.max_unpaid_gas=0.1".to_owned());
        let balance =
            async || market.devnet.anvil.provider().get_balance(market.hot.address()).await.unwrap();
        let at_start = balance().await;
        let _daemon = market.start().await;
        let before = balance().await;
        let ordered = market.served_lease("paid").await;
        let gas_dollars = (before - balance().await) * U256::from(DOLLARS_PER_ETHER);
        let words = market.words(ordered.lease).await;
        let paid_dollars = words.rate().gross(words.duration.into(), 18);
        assert!(paid_dollars >= gas_dollars, "it pays {paid_dollars}, and has cost {gas_dollars}");

        let shows_all_gas = async || {
            let (_, earnings, _) = market.command(&["earnings"]).await;
            let shown = parse_decimal(earnings[0]["gas_of_all_tokens"]["ether"].as_str()?, 18).ok()?;
            (shown == at_start - balance().await).then_some(())
        };
        eventually("the gas in the earnings", TEST_TIMEOUT, shows_all_gas).await.unwrap();

        market.close_and_wait(ordered.lease).await;
        market.assert_declined("gas stayed unpaid").await;
    }
}
