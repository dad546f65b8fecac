//! `iono admin terms`, `policy use`, `tier-stake` and `provider tier`: the settings of governance for new orders
//! and for providers.

use std::collections::BTreeMap;

use alloy::primitives::U256;
use futures::future::try_join_all;
use iono_bindings::{IPaymentTokens, IProviderRegistry, IStakingManager, TermsWord};
use iono_client::chain::{CallContext, Chain};
use iono_client::governance::terms::{TERMS, apply, read};
use iono_client::providers::Provider;
use iono_client::tx::{Step, StepReceipt};
use iono_client::{Error, ErrorKind, Result};
use iono_primitives::money::{format_decimal, parse_decimal};
use serde::Serialize;

use super::sent::send_only;
use crate::args::admin::Change;
use crate::context::Context;
use crate::output::{Report, table};

/// Decimals of SPON.
const SPON_DECIMALS: u8 = 18;
/// Number of trust tiers; 1 is the best.
const TRUST_TIERS: u8 = 7;

fn by_name(terms: &TermsWord) -> BTreeMap<String, u32> {
    let named = TERMS.iter().map(|term| (term.name.replace('-', "_"), (term.get)(terms)));
    named.chain([("policy".to_owned(), terms.policy.into())]).collect()
}

pub(crate) async fn show(context: &Context) -> Result<Report> {
    let terms = read(&context.chain().await?).await?;
    let mut rows: Vec<Vec<String>> = TERMS
        .iter()
        .map(|term| {
            let value = (term.get)(&terms).to_string();
            vec![term.name.to_owned(), value, term.unit.to_owned(), term.what.to_owned()]
        })
        .collect();
    rows.push(vec![
        "policy".to_owned(),
        terms.policy.to_string(),
        "version".to_owned(),
        "of the matching weights; `iono admin policy use` sets it".to_owned(),
    ]);
    Ok(Report::new(&by_name(&terms), table(&["TERM", "VALUE", "UNIT", "WHAT"], rows)))
}

pub(crate) async fn set(context: &Context, changes: &[Change]) -> Result<Report> {
    let chain = context.chain().await?;
    let mut terms = read(&chain).await?;
    let changes: Vec<_> = changes.iter().map(|change| (change.name.as_str(), change.value)).collect();
    let changed = apply(&mut terms, &changes)?;
    send_terms(context, &chain, terms, format!("{changed}, for new orders")).await
}

pub(crate) async fn use_policy(context: &Context, version: u16) -> Result<Report> {
    let chain = context.chain().await?;
    let terms = TermsWord { policy: version, ..read(&chain).await? };
    send_terms(context, &chain, terms, format!("new orders are matched by version {version} of the weights"))
        .await
}

async fn send_terms(context: &Context, chain: &Chain, terms: TermsWord, text: String) -> Result<Report> {
    let call = IPaymentTokens::setTermsCall { terms: terms.packed()[0] };
    let step = Step::new("set_terms", "change the market's terms", chain.book.payment_tokens, &call);
    send_only(context, step, by_name(&terms), text).await
}

#[derive(Serialize)]
struct TierStake {
    tier: u8,
    spon: String,
}

/// Shows the stakes of all tiers, or sets one.
pub(crate) async fn tier_stake(context: &Context, change: Option<(u8, String)>) -> Result<Report> {
    let chain = context.chain().await?;
    let Some((tier, amount)) = change else { return tier_stakes(&chain).await };
    let tokens =
        parse_decimal(&amount, SPON_DECIMALS).map_err(|error| Error::new(ErrorKind::Usage, error))?;
    let call = IStakingManager::setTierStakeCall { tier: U256::from(tier), tokens };
    let doing = format!("set the stake of tier {tier}");
    let step = Step::new("set_tier_stake", doing, chain.book.staking_manager, &call);
    let text = format!("tier {tier} asks for {amount} SPON of stake now");
    send_only(context, step, TierStake { tier, spon: amount }, text).await
}

async fn tier_stakes(chain: &Chain) -> Result<Report> {
    let stakes =
        try_join_all(
            (1..=TRUST_TIERS).map(|tier| {
                let staking = chain.staking();
                async move {
                    staking.tierStake(U256::from(tier)).call().await.or_call("cannot read a tier's stake")
                }
            }),
        )
        .await?;
    let stakes =
        (1..).zip(stakes).map(|(tier, wei)| TierStake { tier, spon: format_decimal(wei, SPON_DECIMALS) });
    let stakes: Vec<TierStake> = stakes.collect();
    let rows = stakes.iter().map(|stake| vec![stake.tier.to_string(), stake.spon.clone()]);
    Ok(Report::new(&stakes, table(&["TIER", "SPON"], rows)))
}

#[derive(Serialize)]
struct TrustTierSet {
    provider: u32,
    trust_tier: u8,
    before: u8,
    state: &'static str,
    transactions: Vec<StepReceipt>,
}

pub(crate) async fn trust_tier(context: &Context, provider: u32, tier: u8) -> Result<Report> {
    let chain = context.chain().await?;
    let before = Provider::load(&chain, provider).await?.profile.trust_tier;
    let sender = context.sender().await?;
    let call = IProviderRegistry::setTrustTierCall { provider: U256::from(provider), tier: U256::from(tier) };
    let doing = format!("set the trust tier of provider {provider}");
    let step = Step::new("set_trust_tier", doing, chain.book.provider_registry, &call);
    let sent = sender.send_last(step).await?;
    let after = Provider::load(&chain, provider).await?;
    let now = after.profile.trust_tier;
    if after.state() == "understaked" {
        context.output.warn(&format!(
            "provider {provider} may not bid until it stakes what tier {now} asks for: `iono admin tier-stake`"
        ));
    } else if now != tier {
        context.output.warn(&format!(
            "provider {provider} has too little stake for tier {tier}: `iono admin tier-stake` shows what each asks for"
        ));
    }
    let result =
        TrustTierSet { provider, trust_tier: now, before, state: after.state(), transactions: vec![sent] };
    Ok(Report::new(&result, format!("provider {provider} is in trust tier {now} now; it was in {before}")))
}
