//! A devnet with providers.

use alloy::signers::local::PrivateKeySigner;
use alloy_primitives::U256;
use iono_bindings::{EraRules, IProviderRegistry, IRewardRules};
use iono_testkit::{Devnet, ProviderSetup};

/// Providers of 16 units in trust tier 4, with these stakes in SPON.
pub(crate) async fn market(stakes: &[u64]) -> (Devnet, Vec<ProviderSetup>) {
    let (net, mut setups) = (Devnet::start().await.unwrap(), Vec::new());
    for stake in stakes.iter().copied() {
        let setup = ProviderSetup {
            stake,
            ..ProviderSetup::new(PrivateKeySigner::random(), PrivateKeySigner::random())
        };
        let provider = net.provider(&setup).await.unwrap().into();
        let call = IProviderRegistry::setTrustTierCall { provider, tier: U256::from(4) };
        net.send(&net.admin(), net.book.provider_registry, call).await.unwrap();
        setups.push(setup);
    }
    (net, setups)
}

pub(crate) async fn rules(net: &Devnet) -> EraRules {
    IRewardRules::new(net.book.reward_rules.unwrap(), net.anvil.provider())
        .rulesAt(U256::ONE)
        .call()
        .await
        .unwrap()
}
