//! `iono rewards show`: what an account can claim, earned in each era, and would earn in the next.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::future::ready;

use alloy::primitives::{Address, U256};
use clap::ValueEnum as _;
use futures::stream::{self, StreamExt as _, TryStreamExt as _};
use iono_bindings::IEraManager::LicenseEraApplied;
use iono_bindings::IStakeRewards::{CommissionSet, RewardsShared};
use iono_bindings::{EraRules, ShareCheckpoint};
use iono_rewards::math::{BP, mul_div, staker_share};
use serde::Serialize;
use serde_json::json;

use crate::args::rewards::AutoClaim;
use crate::chain::CallContext;
use crate::context::Context;
use crate::eras::{Eras, Spon, hundredths};
use crate::error::Result;
use crate::output::{Report, table};
use crate::providers::Provider;

pub(super) const NO_PROVIDER: &str =
    "80% of the licenses' earnings wait for a provider: `iono rewards delegate-to PROVIDER`";
const CANNOT_READ: &str = "cannot read the rewards";
/// Checkpoints that are read at the same time; most stakers have few.
const CONCURRENT_CHECKPOINTS: usize = 4;

/// The account's stake with one provider.
#[derive(Serialize)]
struct Pool {
    provider: u32,
    tier: u8,
    staked: Spon,
    claimable: Spon,
    /// `None` before the provider's first record.
    next_era: Option<Spon>,
    /// Of the next era.
    commission_bp: u16,
    commission_changes: Vec<CommissionChange>,
    auto: AutoClaim,
}

#[derive(Serialize)]
struct CommissionChange {
    from_era: u32,
    bp: u16,
}

/// What an era brought, before later slashes.
#[derive(Serialize)]
struct Earned {
    era: u32,
    /// `None` for licenses.
    provider: Option<u32>,
    spon: Spon,
}

pub(super) async fn run(context: &Context, eras: &Eras, account: Address, count: u32) -> Result<Report> {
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
    let chosen = (earnings.provider != 0).then_some(earnings.provider);

    let mut parts = Vec::new();
    if !pools.is_empty() {
        parts.push(table(
            &["PROVIDER", "TIER", "STAKED", "CLAIMABLE", "NEXT ERA", "COMMISSION", "AUTO"],
            pools.iter().map(Pool::row),
        ));
    }
    if liquid.0 + to_delegate.0 != 0 {
        parts.push(format!("licenses: {liquid} SPON to pay out, {to_delegate} SPON to delegate"));
        if chosen.is_none() {
            context.output.warn(NO_PROVIDER);
        }
    }
    if earned.is_empty() {
        context.output.note(&format!("{account} earned nothing in the last {count} eras"));
    } else {
        parts.push(table(&["ERA", "FROM", "SPON"], earned.iter().map(Earned::row)));
    }
    let licenses = json!({ "liquid": liquid, "to_delegate": to_delegate, "provider": chosen });
    let json = json!({ "account": account, "era": eras.era, "pools": pools, "licenses": licenses, "earned": earned });
    Ok(Report::new(&json, parts.join("\n\n")))
}

/// `None` if the account has left it with all its rewards.
async fn pool(eras: &Eras, rules: &EraRules, id: U256, account: Address) -> Result<Option<Pool>> {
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
    Ok(Some(Pool {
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
        auto: AutoClaim::value_variants()
            .iter()
            .copied()
            .find(|known| *known as u8 == mode)
            .unwrap_or(AutoClaim::Off),
    }))
}

async fn by_stake(eras: &Eras, provider: U256, account: Address) -> Result<Vec<Earned>> {
    let staking = eras.chain.staking();
    let read =
        async |position| staking.checkpointOf(provider, account, position).call().await.or_call(CANNOT_READ);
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

impl Pool {
    fn row(&self) -> Vec<String> {
        let changes = self
            .commission_changes
            .iter()
            .map(|change| format!(", {}% from era {}", hundredths(change.bp), change.from_era));
        vec![
            self.provider.to_string(),
            self.tier.to_string(),
            self.staked.to_string(),
            self.claimable.to_string(),
            self.next_era.map_or_else(|| "unknown".to_owned(), |spon| spon.to_string()),
            format!("{}%{}", hundredths(self.commission_bp), changes.collect::<String>()),
            format!("{:?}", self.auto).to_lowercase(),
        ]
    }
}

impl Earned {
    fn row(&self) -> Vec<String> {
        let from =
            self.provider.map_or_else(|| "licenses".to_owned(), |provider| format!("provider {provider}"));
        vec![self.era.to_string(), from, self.spon.to_string()]
    }
}
