//! The seed of a slot outlasts the contracts' memory of block hashes.

use alloy::primitives::U256;
use iono_bindings::IRandomness;
use iono_slots::read_seed;

use crate::support::Market;

#[tokio::test(flavor = "multi_thread")]
async fn a_seed_stays_the_same_after_the_contract_has_lost_it() {
    let market = Market::new().await;
    let anvil = &market.net.anvil;
    let randomness = market.deployment.randomness;
    let contract = IRandomness::new(randomness, anvil.provider());
    let block = anvil.head().await.unwrap() - 1;
    let seed = contract.seedOf(U256::from(block)).call().await.unwrap();

    market.forget_block_hashes().await;

    assert!(contract.isGone(U256::from(block)).call().await.unwrap());
    assert_eq!(read_seed(anvil.provider(), randomness, block).await.unwrap(), seed);
}
