//! What an account can claim, earned in each era, and would earn in the next.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::future::ready;

use alloy::primitives::{Address, U256};
use futures::stream::{self, StreamExt as _, TryStreamExt as _};
use iono_bindings::IEraManager::LicenseEraApplied;
use iono_bindings::IStakeRewards::{CommissionSet, RewardsShared};
use iono_bindings::{EraRules, ShareCheckpoint};
use iono_rewards::math::{BP, mul_div, staker_share};
use serde::Serialize;
use ts_rs::TS;

use super::{AutoClaim, Rewards};
use crate::chain::CallContext;
use crate::eras::Eras;
use crate::providers::Provider;
use crate::spon::Spon;
use crate::{Event, Result};

const CANNOT_READ: &str = "cannot read the rewards";
/// Checkpoints that are read at the same time; most stakers have few.
const CONCURRENT_CHECKPOINTS: usize = 4;

/// The rewards of an account.
#[derive(Debug, Clone, Serialize, TS)]
pub struct RewardStatement {
    /// The account.
    #[ts(type = "string")]
    pub account: Address,
    /// The present era.
    pub era: u32,
    /// The providers that it owns or stakes with.
    pub pools: Vec<RewardPool>,
    /// What its licenses have earned.
    pub licenses: LicenseEarnings,
    /// The newest era first.
    pub earned: Vec<Earned>,
}

/// An account's stake with one provider.
#[derive(Debug, Clone, Serialize, TS)]
pub struct RewardPool {
    /// The provider.
    pub provider: u32,
    /// Its trust tier.
    pub tier: u8,
    /// What the account's shares are worth.
    pub staked: Spon,
    /// What a claim would bring.
    pub claimable: Spon,
    /// An estimate; `None` before the provider's first record.
    pub next_era: Option<Spon>,
    /// Of the next era.
    pub commission_bp: u16,
    /// Those after the next era.
    pub commission_changes: Vec<CommissionChange>,
    /// What keepers do with the rewards.
    pub auto: AutoClaim,
}

/// An announced commission.
#[derive(Debug, Clone, Serialize, TS)]
pub struct CommissionChange {
    /// The first era in which it counts.
    pub from_era: u32,
    /// The owner's part of the rewards.
    pub bp: u16,
}

/// Unclaimed earnings of an account's licenses.
#[derive(Debug, Clone, Serialize, TS)]
pub struct LicenseEarnings {
    /// The part that is paid out.
    pub liquid: Spon,
    /// The part that is delegated.
    pub to_delegate: Spon,
    /// The provider that was chosen for it.
    pub provider: Option<u32>,
}

/// What an era brought, before later slashes.
#[derive(Debug, Clone, Serialize, TS)]
pub struct Earned {
    /// The era.
    pub era: u32,
    /// `None` for licenses.
    pub provider: Option<u32>,
    /// The amount.
    pub spon: Spon,
}

impl Rewards {
    /// The rewards of an account, with what it earned in the last `count` eras.
    pub async fn statement(&self, account: Address, count: u32) -> Result<RewardStatement> {
        let eras = &self.eras;
        let rules = eras.next_rules().await?;
        let (mut pools, mut earned) = (Vec::new(), by_licenses(eras, account).await?);
        for provider in eras.providers_of(account).await? {
            pools.extend(pool(eras, &rules, provider, account).await?);
            earned.extend(by_stake(eras, provider, account).await?);
        }
        earned.retain(|earned| earned.spon.0 != 0 && earned.era >= eras.era.saturating_sub(count));
        earned.sort_by_key(|earned| Reverse(earned.era));
        let earnings = eras.licenses.earningsOf(account).call().await.or_call(CANNOT_READ)?;
        let [liquid, to_delegate] = [earnings.liquid, earnings.toDelegate].map(|wei| Spon(wei.to()));
        let provider = (earnings.provider != 0).then_some(earnings.provider);
        if provider.is_none() && liquid.0 + to_delegate.0 != 0 {
            self.client.emit(Event::EarningsWithoutProvider);
        }
        let licenses = LicenseEarnings { liquid, to_delegate, provider };
        Ok(RewardStatement { account, era: eras.era, pools, licenses, earned })
    }
}

/// `None` if the account has left it with all its rewards.
async fn pool(eras: &Eras, rules: &EraRules, id: U256, account: Address) -> Result<Option<RewardPool>> {
    let (chain, next) = (&eras.chain, U256::from(eras.era + 1));
    let shares = chain.staking().sharesOf(id, account).call().await.or_call(CANNOT_READ)?.saturating_to();
    let claimable = eras.stakes.claimable(id, account).call().await.or_call(CANNOT_READ)?;
    let is_owner = chain.registry().ownerOf(id).call().await.or_call(CANNOT_READ)? == account;
    if shares == 0 && claimable.tokens.is_zero() && !claimable.more && !is_owner {
        return Ok(None);
    }
    let provider = Provider::load(chain, id.saturating_to()).await?;
    let all = chain.staking().poolOf(id).call().await.or_call(CANNOT_READ)?;
    let own_part = |amount| mul_div(amount, shares, all.shares.saturating_to());
    let commission_bp: u16 =
        eras.stakes.commissionAt(id, next).call().await.or_call(CANNOT_READ)?.saturating_to();
    let next_era = eras.forecast(rules, &provider).await?.map(|forecast| {
        let commission = mul_div(forecast.reward.0, commission_bp.into(), BP);
        Spon(own_part(forecast.reward.0.saturating_sub(commission)) + if is_owner { commission } else { 0 })
    });
    let changes = chain.events_of::<CommissionSet>(*eras.stakes.address(), vec![id.into()]).await?;
    let changes = changes.iter().filter(|(event, _)| event.fromEra > next);
    // A later change in the same era replaces an earlier one.
    let changes: BTreeMap<u32, u16> =
        changes.map(|(event, _)| (event.fromEra.saturating_to(), event.bp.saturating_to())).collect();
    let mode = eras.stakes.autoClaimOf(id, account).call().await.or_call(CANNOT_READ)?;
    Ok(Some(RewardPool {
        provider: provider.id,
        tier: provider.profile.trust_tier,
        staked: Spon(own_part(all.tokens.saturating_to())),
        claimable: claimable.tokens.into(),
        next_era,
        commission_bp,
        commission_changes: changes
            .into_iter()
            .map(|(from_era, bp)| CommissionChange { from_era, bp })
            .collect(),
        auto: [AutoClaim::Pay, AutoClaim::Restake]
            .into_iter()
            .find(|known| *known as u8 == mode)
            .unwrap_or(AutoClaim::Off),
    }))
}

async fn by_stake(eras: &Eras, provider: U256, account: Address) -> Result<Vec<Earned>> {
    let staking = &eras.chain.staking();
    let read = |position| async move {
        staking.checkpointOf(provider, account, position).call().await.or_call(CANNOT_READ)
    };
    // There is at most one for each era.
    let points = stream::iter(0..eras.era).map(read).buffered(CONCURRENT_CHECKPOINTS);
    let points: Vec<ShareCheckpoint> =
        points.try_take_while(|point| ready(Ok(!point.era.is_zero()))).try_collect().await?;
    let earned = |event: &RewardsShared| {
        let (before, later) = points.split_at(points.partition_point(|point| point.era < event.era));
        let start =
            before.last().filter(|point| point.nonce == event.nonce).map_or(U256::ZERO, |point| point.shares);
        let unstaked =
            later.first().filter(|point| point.era == event.era).map_or(U256::ZERO, |point| point.unstaked);
        let [tokens, held, shares] =
            [event.tokens, start.saturating_sub(unstaked), event.shares].map(|value| value.saturating_to());
        let commission = if event.owner == account { event.commission.saturating_to() } else { 0 };
        Earned {
            era: event.era.saturating_to(),
            provider: Some(provider.saturating_to()),
            spon: Spon(staker_share(tokens, held, shares).saturating_add(commission)),
        }
    };
    let shared = eras.chain.events_of::<RewardsShared>(*eras.stakes.address(), vec![provider.into()]).await?;
    Ok(shared.iter().map(|(event, _)| earned(event)).collect())
}

async fn by_licenses(eras: &Eras, account: Address) -> Result<Vec<Earned>> {
    let of_owner = [None, None, Some(account.into_word())];
    let mut sums: BTreeMap<u32, U256> = BTreeMap::new();
    for (event, _) in eras.chain.all_events::<LicenseEraApplied>(*eras.manager.address(), of_owner).await? {
        *sums.entry(event.era.saturating_to()).or_default() += event.reward;
    }
    Ok(sums.into_iter().map(|(era, wei)| Earned { era, provider: None, spon: wei.into() }).collect())
}
