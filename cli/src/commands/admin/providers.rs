//! `iono admin auto-approval`, `tier-stake` and `provider`: what governance decides about providers (SP-5, SP-51).

use iono_admin::penalties::{self, Punishment};
use iono_admin::trust::{self, TierStake};
use iono_admin::{admission, reward_rules};
use iono_client::Result;
use iono_client::eras::hundredths;
use iono_primitives::Attributes;
use serde_json::json;

use crate::args::rewards::{Attest, Punish};
use crate::commands::sent;
use crate::context::Context;
use crate::output::{Report, table};

pub(super) async fn auto_approval(context: &Context, state: Option<&str>) -> Result<Report> {
    let client = context.client().await?;
    let Some(state) = state else {
        let on = admission::auto_approval(client.chain()).await?;
        return Ok(Report::new(&json!({"auto_approval": on}), if on { "on" } else { "off" }));
    };
    let on = state == "on";
    let receipt = admission::set_auto_approval(client, on).await?;
    let text = if on { "proposals are approved at once now" } else { "proposals wait for approval now" };
    Ok(sent::report(receipt, json!({"auto_approval": on}), text))
}

pub(super) async fn tier_stakes(context: &Context) -> Result<Report> {
    let stakes = trust::tier_stakes(&context.chain().await?).await?;
    let rows = stakes.iter().map(|stake| vec![stake.tier.to_string(), stake.spon.clone()]);
    Ok(Report::new(&stakes, table(&["TIER", "SPON"], rows)))
}

pub(super) async fn set_tier_stake(context: &Context, tier: u8, spon: String) -> Result<Report> {
    let stake = TierStake { tier, spon };
    let receipt = trust::set_tier_stake(context.client().await?, &stake).await?;
    Ok(sent::report(receipt, &stake, format!("tier {tier} asks for {} SPON of stake now", stake.spon)))
}

pub(super) async fn set_trust_tier(context: &Context, provider: u32, tier: u8) -> Result<Report> {
    let set = trust::set_trust_tier(context.client().await?, provider, tier).await?;
    let now = set.trust_tier;
    if set.is_understaked() {
        context.output.warn(&format!(
            "provider {provider} may not bid until it stakes what tier {now} asks for: `iono admin tier-stake`"
        ));
    } else if now != tier {
        context.output.warn(&format!(
            "provider {provider} has too little stake for tier {tier}: `iono admin tier-stake` shows what each asks for"
        ));
    }
    Ok(Report::new(&set, format!("provider {provider} is in trust tier {now} now; it was in {}", set.before)))
}

pub(super) async fn attest(context: &Context, args: Attest) -> Result<Report> {
    let provider = args.provider;
    let tiers = Attributes {
        compute: args.compute,
        storage: args.storage.unwrap_or_default(),
        gpu: args.gpu.unwrap_or(0),
        connectivity: args.connectivity,
        compliance: args.compliance.into_iter().collect(),
    };
    let receipt = reward_rules::attest(context.client().await?, provider, &tiers).await?;
    let text = format!("attested for provider {provider}: {tiers}");
    Ok(sent::report(receipt, json!({"provider": provider, "attested": tiers}), text))
}

pub(super) async fn punish(context: &Context, args: Punish) -> Result<Report> {
    let Punish { provider, bp, evidence, harmed, reporter } = args;
    let punishment = Punishment { provider, bp, reporter, harmed, evidence };
    let punished = penalties::punish(context.client().await?, punishment).await?;
    let part = if punished.is_limited {
        "which is what the slash limit allows".to_owned()
    } else {
        format!("{}%", hundredths(bp))
    };
    Ok(Report::new(&punished, format!("provider {provider} lost {} SPON, {part}", punished.slashed)))
}
