//! `iono rewards`: claims, settings of stakers and owners, and closed eras (SP-4, SP-47, SP-49).

use alloy::primitives::{Address, U256};
use iono_bindings::{IERC20, IEraManager, IFoundationDelegation, ILicenseRewards, IStakeRewards};
use serde_json::json;

use super::rewards_show;
use crate::args::rewards::{AutoClaim, Rewards};
use crate::chain::CallContext;
use crate::context::Context;
use crate::eras::{Eras, Spon, hundredths};
use crate::error::Result;
use crate::output::{Report, table};
use crate::providers::Provider;
use crate::tx::{Step, StepReceipt};

pub(crate) async fn run(context: &Context, args: Rewards) -> Result<Report> {
    let eras = Eras::of(context.chain().await?).await?;
    let or_own = async |account| match account {
        Some(account) => Ok(account),
        None => context.address().await,
    };
    match args {
        Rewards::Show { account, eras: count } => {
            rewards_show::run(context, &eras, or_own(account).await?, count).await
        }
        Rewards::Claim { account } => claim(context, &eras, or_own(account).await?).await,
        Rewards::Eras { last } => closed_eras(context, &eras, last).await,
        Rewards::Commission { provider, bp } => commission(context, &eras, provider, bp).await,
        Rewards::Auto { provider, mode } => {
            Provider::load(&eras.chain, provider).await?;
            let call = IStakeRewards::setAutoClaimCall { provider: U256::from(provider), mode: mode as u8 };
            let step = Step::new(
                "set_auto_claim",
                "choose what keepers do with your rewards",
                *eras.stakes.address(),
                &call,
            );
            let what = match mode {
                AutoClaim::Off => "wait for your claim",
                AutoClaim::Pay => "are paid to you after each era",
                AutoClaim::Restake => "are delegated to it after each era",
            };
            let text = format!("your rewards from provider {provider} {what}");
            context
                .sender(&eras.chain)
                .await?
                .send_only(step, json!({ "provider": provider, "auto": mode }), text)
                .await
        }
        Rewards::DelegateTo { provider } => {
            let call = ILicenseRewards::chooseCall { provider: U256::from(provider) };
            let step =
                Step::new("choose", format!("choose provider {provider}"), *eras.licenses.address(), &call);
            let text = format!(
                "80% of your licenses' earnings are delegated to provider {provider}, and 20% paid to you"
            );
            context.sender(&eras.chain).await?.send_only(step, json!({ "provider": provider }), text).await
        }
    }
}

async fn commission(context: &Context, eras: &Eras, provider: u32, bp: u16) -> Result<Report> {
    let call = IStakeRewards::setCommissionCall { provider: U256::from(provider), bp: U256::from(bp) };
    let sender = context.sender(&eras.chain).await?;
    let step = Step::new("set_commission", "set the commission", *eras.stakes.address(), &call);
    let Some(sent) = sender.send(step).await? else { return Ok(sender.dry_run_report()) };
    let era: u32 =
        sent.event::<IStakeRewards::CommissionSet>().map_or(0, |event| event.fromEra.saturating_to());
    let text =
        format!("provider {provider} takes {}% from era {era} on; this is era {}", hundredths(bp), eras.era);
    Ok(Report::new(
        &json!({ "provider": provider, "commission_bp": bp, "from_era": era, "transactions": [sent] }),
        text,
    ))
}

async fn claim(context: &Context, eras: &Eras, account: Address) -> Result<Report> {
    let sender = context.sender(&eras.chain).await?;
    let sent = sender.send_each(claims(context, eras, account).await?).await?;
    if context.global.dry_run {
        return Ok(sender.dry_run_report());
    }
    let (mut paid, mut delegated) = (U256::ZERO, U256::ZERO);
    for event in sent.iter().filter_map(StepReceipt::event::<IStakeRewards::RewardsClaimed>) {
        *(if event.restaked { &mut delegated } else { &mut paid }) += event.tokens;
    }
    for event in sent.iter().filter_map(StepReceipt::event::<ILicenseRewards::LicenseRewardsClaimed>) {
        (paid, delegated) = (paid + event.paid, delegated + event.delegated);
    }
    let [paid, delegated] = [paid, delegated].map(Spon::from);
    let text = if sent.is_empty() {
        "there is nothing to claim".to_owned()
    } else {
        format!("{paid} SPON paid, {delegated} SPON delegated")
    };
    Ok(Report::new(
        &json!({ "account": account, "paid": paid, "delegated": delegated, "transactions": sent }),
        text,
    ))
}

async fn claims(context: &Context, eras: &Eras, account: Address) -> Result<Vec<Step>> {
    let mut steps = Vec::new();
    for provider in eras.providers_of(account).await? {
        let claimable =
            eras.stakes.claimable(provider, account).call().await.or_call("cannot read the rewards")?;
        if claimable.more {
            context
                .output
                .warn(&format!("provider {provider} has more eras than one claim covers: claim again"));
        }
        if claimable.more || !claimable.tokens.is_zero() {
            let call = IStakeRewards::claimCall { provider, staker: account };
            steps.push(Step::new(
                "claim",
                format!("claim the rewards of provider {provider}"),
                *eras.stakes.address(),
                &call,
            ));
        }
    }
    let earnings = eras.licenses.earningsOf(account).call().await.or_call("cannot read the earnings")?;
    if !earnings.liquid.is_zero() || (earnings.provider != 0 && !earnings.toDelegate.is_zero()) {
        let call = ILicenseRewards::claimCall { owner: account };
        steps.push(Step::new(
            "claim_licenses",
            "claim the earnings of licenses",
            *eras.licenses.address(),
            &call,
        ));
    }
    if earnings.provider == 0 && !earnings.toDelegate.is_zero() {
        context.output.warn(rewards_show::NO_PROVIDER);
    }
    if eras.chain.book.foundation_delegation == Some(account) {
        let held = IERC20::new(eras.chain.book.spon, &eras.chain.rpc).balanceOf(account).call().await;
        if !held.or_call("cannot read the balance")?.is_zero() || !steps.is_empty() {
            steps.push(Step::new(
                "forward_rewards",
                "pay the foundation",
                account,
                &IFoundationDelegation::forwardRewardsCall {},
            ));
        }
    }
    Ok(steps)
}

async fn closed_eras(context: &Context, eras: &Eras, last: u32) -> Result<Report> {
    let closed = eras.chain.all_events::<IEraManager::EraClosed>(*eras.manager.address(), [None; 3]).await?;
    let pending: u32 =
        eras.manager.latest().call().await.or_call("cannot read the latest era")?.pending.saturating_to();
    let (mut list, mut rows) = (Vec::new(), Vec::new());
    for (event, _) in closed.iter().rev().take(last as usize) {
        let (era, records) = (event.summary.era, event.summary.records);
        let [liveness, bonus, licenses] = event.funds.map(Spon);
        let [foundation, minted] = [event.foundation, event.minted].map(Spon::from);
        list.push(json!({
            "era": era, "records": records, "root": event.summary.root, "minted": minted,
            "liveness": liveness, "bonus": bonus, "licenses": licenses, "foundation": foundation,
        }));
        let sums = [minted, liveness, bonus, licenses, foundation].map(|spon| spon.to_string());
        rows.push([era.to_string(), records.to_string()].into_iter().chain(sums).collect());
    }
    context.output.note(&format!("this is era {}; {pending} records wait for a keeper", eras.era));
    let text = table(&["ERA", "RECORDS", "MINTED", "LIVENESS", "BONUS", "LICENSES", "FOUNDATION"], rows);
    Ok(Report::new(&json!({ "era": eras.era, "pending": pending, "closed": list }), text))
}
