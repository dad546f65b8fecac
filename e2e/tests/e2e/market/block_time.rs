//! An upgrade of the chain makes its blocks ten times as fast while a lease runs.

use std::time::Duration;

use alloy::primitives::U256;
use iono_bindings::IStakingManager;
use iono_e2e::http::answers;
use iono_e2e::{Market, Network, ProviderPlan, bill};
use iono_primitives::LeaseState;
use iono_testkit::{Anvil, Devnet, eventually};

const SLOW_BLOCK_TIME: Duration = Duration::from_secs(2);
/// Daemons and `iono` need a hundred regular blocks to see the change, and a busy machine may interrupt them.
const RECOGNITION_TIMEOUT: Duration = Duration::from_secs(240);

/// A market that was launched for slow blocks, and has them.
async fn slow_market() -> Market {
    let parameters = [("BLOCK_MILLISECONDS", SLOW_BLOCK_TIME.as_millis().to_string())];
    let devnet = Devnet::deployed_on(Anvil::start().await.unwrap(), &parameters).await.unwrap();
    devnet.start_mining().await.unwrap();
    devnet.anvil.mine_every(SLOW_BLOCK_TIME.as_secs()).await.unwrap();
    Market::open_on(Network::from_devnet(devnet).unwrap(), ProviderPlan::new("fair")).await.unwrap()
}

async fn stake(market: &Market) -> U256 {
    let staking = IStakingManager::new(market.network.book.staking_manager, market.network.anvil.provider());
    staking.slashableOf(U256::from(market.provider.id)).call().await.unwrap()
}

async fn until_the_change_is_seen(market: &Market) {
    let provider_sees = || async { market.provider.log().contains("the chain is fast").then_some(()) };
    eventually("the provider to see fast blocks", RECOGNITION_TIMEOUT, provider_sees).await.unwrap();
    let check_warns = || async {
        let printed = market.tenant.output(&["admin", "check"]).await.ok()?.stdout;
        String::from_utf8_lossy(&printed).contains("the market expects a block every 2s").then_some(())
    };
    eventually("`iono admin check` to warn", RECOGNITION_TIMEOUT, check_warns).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lease_runs_on_and_is_billed_exactly_when_blocks_become_fast() {
    let market = slow_market().await;
    let anvil = &market.network.anvil;
    let (lease, url) = market.deploy("upgrade").await.unwrap();
    let containers = market.containers(lease).await.unwrap();
    let stake_before = stake(&market).await;

    let on_fast_blocks = async {
        until_the_change_is_seen(&market).await;
        assert_eq!(market.state(lease).await.unwrap(), Some(LeaseState::Active));
        assert!(answers(&url, "nonce upgrade").await);
        assert_eq!(market.containers(lease).await.unwrap(), containers, "the workload was not restarted");
        // The bill is checked in two settlements, which needs a longer lease.
        anvil.advance(2_000).await.unwrap();
        market.close(lease).await.unwrap();
        bill::settle_and_check(&market, lease).await.unwrap();
    };
    anvil.with_fast_blocks(on_fast_blocks).await.unwrap();
    assert_eq!(stake(&market).await, stake_before);
}
