//! What an account can claim, earned in each era, and would earn in the next.
//!
//! Each provider has a *pool* of stake, of which stakers hold shares. Of a pool's reward, the provider's owner first gets
//! a *commission*, and the stakers divide the rest by their shares. Of a license's earnings, the *liquid* part is paid
//! out. The other part can only be delegated, and waits until the license's owner has chosen a provider for it.

use std::collections::BTreeMap;

use alloy::primitives::{Address, U256};
use iono_bindings::IProviderRegistry::ownerOfCall;
use iono_bindings::IStakeRewards::{
    CommissionSet, autoClaimOfCall, claimableCall, commissionAtCall, commissionsAfterCall,
};
use iono_bindings::IStakingManager::{poolOfCall, sharesOfCall};
use iono_error::Result;
use iono_reader::chain::{CallContext, topic};
use iono_reader::providers::Provider;
use iono_reader::spon::Spon;
use iono_rewards::math::{BP, mul_div};
use iono_transactor::AccountEvent;
use schemars::JsonSchema;
use serde::Serialize;

use super::earned::{Earned, EarnedQuery};
use super::{AutoClaim, Rewards};
use crate::eras::Eras;

/// The rewards of an account.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct RewardStatement {
    /// The account.
    #[schemars(with = "String")]
    pub account: Address,
    /// The present era.
    pub era: u32,
    /// What a claim would pay and delegate, from all pools and licenses.
    pub claimable: Spon,
    /// The providers that it owns or stakes with.
    pub pools: Vec<RewardPool>,
    /// What its licenses have earned.
    pub licenses: LicenseEarnings,
    /// What the account has earned in each era, the newest first.
    pub earned: Vec<Earned>,
}

/// An account's stake with one provider.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct RewardPool {
    /// The provider.
    pub provider: u32,
    /// The provider's trust tier.
    pub tier: u8,
    /// What the account's shares are worth.
    pub staked: Spon,
    /// What a claim would bring.
    pub claimable: Spon,
    /// An estimate of the next era's reward; `None` before the provider's first record.
    pub next_era: Option<Spon>,
    /// The provider's commission in the next era, in basis points.
    pub commission_bp: u16,
    /// The commissions that begin after the next era.
    pub commission_changes: Vec<CommissionChange>,
    /// What keepers do with the rewards.
    pub auto: AutoClaim,
}

/// An announced commission.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct CommissionChange {
    /// The first era in which the commission counts.
    pub from_era: u32,
    /// The owner's part of the rewards.
    pub bp: u16,
}

/// Unclaimed earnings of an account's licenses.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct LicenseEarnings {
    /// The part that is paid out.
    pub liquid: Spon,
    /// The part that is delegated.
    pub to_delegate: Spon,
    /// The provider that was chosen for it.
    pub provider: Option<u32>,
}

/// An account's part in a pool.
struct Holding {
    provider: U256,
    shares: u128,
    claimable: Spon,
    /// Whether the account owns the provider, and so gets the commission.
    is_owner: bool,
}

impl Holding {
    /// The account's part of an amount that belongs to all `pool_shares` together.
    fn part_of(&self, amount: u128, pool_shares: u128) -> u128 {
        mul_div(amount, self.shares, pool_shares)
    }

    /// What the account gets of the pool's reward for an era.
    fn reward_from(&self, pool_reward: Spon, commission_bp: u16, pool_shares: u128) -> Spon {
        let commission = mul_div(pool_reward.0, commission_bp.into(), BP);
        let as_staker = self.part_of(pool_reward.0.saturating_sub(commission), pool_shares);
        let as_owner = if self.is_owner { commission } else { 0 };
        Spon(as_staker + as_owner)
    }
}

impl Rewards {
    /// The rewards of an account, with what it earned in the last `count` eras. If reading those eras may take long, an
    /// event reports the claimable sum first.
    pub async fn statement(&self, account: Address, count: u32) -> Result<RewardStatement> {
        let eras = &self.eras;
        let providers = Vec::from_iter(eras.providers_of(account).await?);
        let holdings = holdings(eras, &providers, account).await?;
        let earnings = eras.licenses.earningsOf(account).call().await.or_call("cannot read the rewards")?;
        let [liquid, to_delegate] = [earnings.liquid, earnings.toDelegate].map(|wei| Spon(wei.to()));
        let provider = (earnings.provider != 0).then_some(earnings.provider);
        let of_pools: u128 = holdings.iter().map(|holding| holding.claimable.0).sum();
        let delegable = if provider.is_some() { to_delegate.0 } else { 0 };
        let claimable = Spon(of_pools + liquid.0 + delegable);
        let query = EarnedQuery::new(eras, account, providers, count).await?;
        if query.is_long() {
            self.transactor.report(AccountEvent::Claimable { spon: claimable });
        }
        let pools = Box::pin(pools(eras, holdings, account)).await?;
        let earned = query.read().await?;
        if provider.is_none() && liquid.0 + to_delegate.0 != 0 {
            self.transactor.report(AccountEvent::EarningsWithoutProvider);
        }
        let licenses = LicenseEarnings { liquid, to_delegate, provider };
        Ok(RewardStatement { account, era: eras.era, claimable, pools, licenses, earned })
    }
}

/// One call for each provider.
fn each<C>(providers: &[U256], call: impl Fn(U256) -> C) -> Vec<C> {
    providers.iter().copied().map(call).collect()
}

/// The account's parts in the pools of these providers, without the pools in which it has neither shares nor unclaimed
/// rewards, unless it owns the provider.
async fn holdings(eras: &Eras, ids: &[U256], staker: Address) -> Result<Vec<Holding>> {
    let chain = &eras.chain;
    let book = &eras.chain.book;
    let (shares, claims, owners) = tokio::try_join!(
        chain.view_all(book.staking_manager, each(ids, |provider| sharesOfCall { provider, staker })),
        chain.view_all(*eras.stakes.address(), each(ids, |provider| claimableCall { provider, staker })),
        chain.view_all(book.provider_registry, each(ids, |provider| ownerOfCall { id: provider })),
    )?;
    let holdings = ids.iter().enumerate().filter_map(|(index, &provider)| {
        let shares = shares[index].saturating_to();
        let claim = &claims[index];
        let is_owner = owners[index] == staker;
        // A claim covers a limited number of eras, and `more` says that further ones remain.
        let has_unclaimed = !claim.tokens.is_zero() || claim.more;
        let is_held = shares != 0 || has_unclaimed || is_owner;
        is_held.then(|| Holding { provider, shares, claimable: claim.tokens.into(), is_owner })
    });
    Ok(holdings.collect())
}

/// Adds to each holding what its shares are worth, the provider's commission, and a forecast of the next era.
async fn pools(eras: &Eras, holdings: Vec<Holding>, staker: Address) -> Result<Vec<RewardPool>> {
    let chain = &eras.chain;
    let at = *eras.stakes.address();
    let era = U256::from(eras.era + 1);
    let ids = Vec::from_iter(holdings.iter().map(|holding| holding.provider));
    let numbers = Vec::from_iter(ids.iter().map(U256::saturating_to));
    let (rules, providers, totals, commissions, modes, changes) = tokio::try_join!(
        eras.next_rules(),
        Provider::load_many(chain, numbers),
        chain.view_all(chain.book.staking_manager, each(&ids, |provider| poolOfCall { provider })),
        chain.view_all(at, each(&ids, |provider| commissionAtCall { provider, era })),
        chain.view_all(at, each(&ids, |provider| autoClaimOfCall { provider, staker })),
        commission_changes(eras, &ids, era),
    )?;
    let forecasts = eras.forecasts(&rules, &providers).await?;
    let tiers: BTreeMap<u32, u8> = providers.iter().map(|one| (one.id, one.profile.trust_tier)).collect();

    // The lists that were read above have one entry for each holding, in the same order.
    let mut pools = Vec::new();
    for (index, (holding, changes)) in holdings.into_iter().zip(changes).enumerate() {
        let provider: u32 = holding.provider.saturating_to();
        let Some(&tier) = tiers.get(&provider) else { continue };
        let pool_tokens: u128 = totals[index].tokens.saturating_to();
        let pool_shares: u128 = totals[index].shares.saturating_to();
        let commission_bp: u16 = commissions[index].saturating_to();
        let forecast = forecasts.get(&provider);
        let changes = changes.into_iter().map(|(from_era, bp)| CommissionChange { from_era, bp });
        pools.push(RewardPool {
            provider,
            tier,
            staked: Spon(holding.part_of(pool_tokens, pool_shares)),
            claimable: holding.claimable,
            next_era: forecast.map(|next| holding.reward_from(next.reward, commission_bp, pool_shares)),
            commission_bp,
            commission_changes: changes.collect(),
            auto: auto_claim_of(modes[index]),
        });
    }
    Ok(pools)
}

/// Decodes the contract's number for what keepers do with rewards. An unknown number counts as `Off`.
fn auto_claim_of(stored: u8) -> AutoClaim {
    let modes = [AutoClaim::Pay, AutoClaim::Restake];
    modes.into_iter().find(|mode| *mode as u8 == stored).unwrap_or(AutoClaim::Off)
}

/// For each provider the commissions that begin after an era, by their first era.
async fn commission_changes(eras: &Eras, ids: &[U256], era: U256) -> Result<Vec<BTreeMap<u32, u16>>> {
    let chain = &eras.chain;
    let at = *eras.stakes.address();
    let stored = chain.try_view_all(at, each(ids, |provider| commissionsAfterCall { provider, era })).await?;
    let mut changes = Vec::new();
    for (id, stored) in ids.iter().zip(stored) {
        let pairs: Vec<(U256, U256)> = match stored {
            Some(stored) => stored.fromEras.into_iter().zip(stored.bps).collect(),
            // A contract that lacks this function has the changes only as events.
            None => {
                let set =
                    chain.all_events::<CommissionSet>(at, [topic(id.saturating_to()), None, None]).await?;
                set.iter()
                    .map(|(event, _)| (event.fromEra, event.bp))
                    .filter(|(from, _)| *from > era)
                    .collect()
            }
        };
        // A later change in the same era replaces an earlier one.
        changes.push(pairs.iter().map(|(from, bp)| (from.saturating_to(), bp.saturating_to())).collect());
    }
    Ok(changes)
}
