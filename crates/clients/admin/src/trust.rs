//! Trust tiers: the stake that each asks for, and which one a provider is in.

use alloy::primitives::U256;
use futures::future::try_join_all;
use iono_bindings::{IProviderRegistry, IStakingManager};
use iono_client::chain::{CallContext as _, Chain};
use iono_client::providers::Provider;
use iono_client::tx::{Step, StepReceipt};
use iono_client::{Client, Error, ErrorKind, Result};
use iono_primitives::money::{format_decimal, parse_decimal};
use serde::Serialize;

use crate::SPON_DECIMALS;

/// Number of trust tiers; 1 is the best.
const TRUST_TIERS: u8 = 7;

/// The stake that a tier asks for.
#[derive(Debug, Clone, Serialize)]
pub struct TierStake {
    /// The tier.
    pub tier: u8,
    /// The stake in whole SPON, as a decimal number.
    pub spon: String,
}

/// A provider after governance has set its tier.
#[derive(Debug, Clone, Serialize)]
pub struct TrustTierSet {
    /// The provider.
    pub provider: u32,
    /// The provider's tier now, which is worse than the one that was set if it has too little stake for that.
    pub trust_tier: u8,
    /// The provider's tier before.
    pub before: u8,
    /// The provider's state now, as [`Provider::state`] names it.
    pub state: &'static str,
    /// The transactions that were sent.
    pub transactions: Vec<StepReceipt>,
}

impl TrustTierSet {
    /// Whether the provider lacks the stake for its present tier, and so may not bid.
    pub fn is_understaked(&self) -> bool {
        self.state == "understaked"
    }
}

/// Reads the stakes of all tiers, the best tier first.
pub async fn tier_stakes(chain: &Chain) -> Result<Vec<TierStake>> {
    let staking = chain.staking();
    let reads = (1..=TRUST_TIERS).map(async |tier| {
        let wei = staking.tierStake(U256::from(tier)).call().await.or_call("cannot read a tier's stake")?;
        Ok(TierStake { tier, spon: format_decimal(wei, SPON_DECIMALS) })
    });
    try_join_all(reads).await
}

/// Sets the stake that a tier asks for.
pub async fn set_tier_stake(client: &Client, stake: &TierStake) -> Result<StepReceipt> {
    let tokens =
        parse_decimal(&stake.spon, SPON_DECIMALS).map_err(|error| Error::new(ErrorKind::Usage, error))?;
    let call = IStakingManager::setTierStakeCall { tier: U256::from(stake.tier), tokens };
    let doing = format!("set the stake of tier {}", stake.tier);
    client.send(Step::new("set_tier_stake", doing, client.chain().book.staking_manager, &call)).await
}

/// Raises or lowers a provider's tier.
pub async fn set_trust_tier(client: &Client, provider: u32, tier: u8) -> Result<TrustTierSet> {
    let chain = client.chain();
    let before = Provider::load(chain, provider).await?;
    let call = IProviderRegistry::setTrustTierCall { provider: U256::from(provider), tier: U256::from(tier) };
    let doing = format!("set the trust tier of provider {provider}");
    let receipt =
        client.send(Step::new("set_trust_tier", doing, chain.book.provider_registry, &call)).await?;
    let after = Provider::load(chain, provider).await?;
    Ok(TrustTierSet {
        provider,
        trust_tier: after.profile.trust_tier,
        before: before.profile.trust_tier,
        state: after.state(),
        transactions: vec![receipt],
    })
}
