//! `iono tier`: the trust tiers, and where a provider stands between them (SP-6 to SP-8).

use alloy::primitives::U256;
use iono_bindings::{EraRules, IStakingManager, ProviderEra};
use iono_primitives::Attributes;
use iono_primitives::money::format_decimal;
use iono_rewards::math;
use iono_rewards::tiers::{self, Measure, NO_RESPONSE, Requirement, WORST};
use serde_json::{Value, json};

use crate::args::rewards::Tier;
use crate::chain::CallContext;
use crate::context::Context;
use crate::eras::{Eras, Forecast, Spon, hundredths};
use crate::error::Result;
use crate::output::{Report, format_pairs, table};
use crate::providers::Provider;
use crate::staking::StakingPools;

pub(crate) async fn run(context: &Context, args: &Tier) -> Result<Report> {
    let eras = Eras::of(context.chain().await?).await?;
    let (chain, rules) = (&eras.chain, eras.next_rules().await?);
    let stakes =
        chain.view_each::<IStakingManager::tierStakeCall, 1>(chain.book.staking_manager, U256::from(WORST));
    let stakes: Vec<Spon> = stakes.await?.into_iter().map(|[wei]| wei.into()).collect();
    match args.provider {
        Some(provider) => standing(&eras, &rules, &stakes, provider).await,
        None => Ok(all_tiers(&rules, &stakes)),
    }
}

fn all_tiers(rules: &EraRules, stakes: &[Spon]) -> Report {
    let (mut json, mut rows) = (Vec::new(), Vec::new());
    for (index, (stake, multiplier)) in stakes.iter().zip(rules.trust).enumerate() {
        let [uptime, completion, response, rating] =
            [rules.uptime, rules.completion, rules.responseMs, rules.rating].map(|column| column[index]);
        json.push(json!({
            "tier": index + 1, "uptime_bp": uptime, "completion_bp": completion, "response_ms": response,
            "rating": hundredths(rating), "stake": stake, "audit": index == 0, "multiplier": hundredths(multiplier),
        }));
        rows.push(vec![
            (index + 1).to_string(),
            format!("> {}%", hundredths(uptime)),
            format!("> {}%", hundredths(completion)),
            format!("< {response} ms"),
            format!("> {}", hundredths(rating)),
            stake.to_string(),
            if index == 0 { "yes" } else { "" }.to_owned(),
            hundredths(multiplier),
        ]);
    }
    Report::new(
        &json,
        table(&["TIER", "UPTIME", "COMPLETION", "RESPONSE", "RATING", "STAKE", "AUDIT", "MULTIPLIER"], rows),
    )
}

async fn standing(eras: &Eras, rules: &EraRules, stakes: &[Spon], id: u32) -> Result<Report> {
    let provider = Provider::load(&eras.chain, id).await?;
    let tier = provider.profile.trust_tier.clamp(1, WORST);
    let forecast = eras.forecast(rules, &provider).await?;
    let progress =
        eras.manager.providerProgress(U256::from(id)).call().await.or_call("cannot read the tier")?;
    let (above, below) = if progress.tier == tier { (progress.above, progress.below) } else { (0, 0) };
    let record = forecast.as_ref().map(|forecast| &forecast.record);
    let mut lines = vec![("provider", format!("{id} in trust tier {tier}"))];
    let mut json = json!({ "provider": id, "tier": tier, "latest": null, "next_era": null, "promotion": null, "demotion": null });
    if let Some(forecast) = &forecast {
        add_rewards(rules, forecast, &mut lines, &mut json);
    }
    let mut add_move = |name: &'static str, to: u8, eras: u16, needed: u16, missing: Vec<String>| {
        lines.push((name, format!("to tier {to} after {needed} eras in a row; {eras} so far")));
        lines.extend(missing.iter().map(|missing| ("  missing", missing.clone())));
        json[name] = json!({ "tier": to, "eras": eras, "eras_needed": needed, "missing": missing });
    };
    if let Some(needed) = tier.checked_sub(2).and_then(|index| stakes.get(usize::from(index))) {
        let mut missing = missing(rules, record, tier - 1);
        let stake = Spon::from(StakingPools::of_providers(&eras.chain).counted(id).await?);
        missing.extend((stake.0 < needed.0).then(|| format!("a stake of {needed} SPON (it has {stake})")));
        add_move("promotion", tier - 1, above, rules.streaks[0], missing);
    }
    if below != 0 {
        add_move("demotion", tier + 1, below, rules.streaks[1], missing(rules, record, tier));
    }
    Ok(Report::new(&json, format_pairs(&lines)))
}

fn add_rewards(rules: &EraRules, forecast: &Forecast, lines: &mut Vec<(&str, String)>, json: &mut Value) {
    let Forecast { latest, record, reward } = forecast;
    let [liveness, bonus, penalty] = [latest.liveness, latest.bonus, latest.penalty].map(Spon::from);
    let (era, hours): (u32, _) = (latest.era.saturating_to(), latest.record.rewardedHours);
    let (trust, attribute) = math::multipliers(rules, record);
    let (trust, attribute, tiers) =
        (hundredths(trust), hundredths(attribute), Attributes::read(record.attributes.into()));
    let [proven, covered] = [record.capacity.into(), math::rewarded_capacity(rules, record)]
        .map(|units| format_decimal(U256::from(units), 3));
    lines.extend([
        ("latest era", format!("{era}: {liveness} SPON for {hours} hours, bonus {bonus}, penalty {penalty}")),
        ("capacity", format!("{proven} units are proven, the stake covers {covered}")),
        ("multiplier", format!("{trust} for trust + {attribute} for {tiers}")),
        ("next era", format!("about {reward} SPON, with its delegators")),
    ]);
    json["latest"] = json!({
        "era": era, "rewarded_hours": hours, "liveness": liveness, "bonus": bonus, "penalty": penalty,
        "uptime_bp": record.uptime, "completion_bp": record.completion,
        "response_ms": (record.responseMs != NO_RESPONSE).then_some(record.responseMs),
    });
    json["next_era"] = json!({
        "reward": reward, "proven_units": proven, "rewarded_units": covered, "trust_multiplier": trust,
        "attribute_multiplier": attribute, "attributes": tiers,
    });
}

/// What a record lacks for a tier, in words.
fn missing(rules: &EraRules, record: Option<&ProviderEra>, tier: u8) -> Vec<String> {
    let Some(record) = record else {
        return vec!["a closed era in which Slark nodes found it online".to_owned()];
    };
    let describe = |Requirement { measure, value, bound }| {
        let (has, needs) = (hundredths(value), hundredths(bound));
        match measure {
            Measure::Uptime => format!("an uptime above {needs}% (it had {has}%)"),
            Measure::Completion => format!("more than {needs}% of leases completed (it had {has}%)"),
            Measure::Response if value == NO_RESPONSE => "a passed challenge".to_owned(),
            Measure::Response => format!("responses in less than {bound} ms (it took {value} ms)"),
            Measure::Rating => format!("a rating by tenants above {needs} (it counts as {has})"),
            Measure::Audit => "an audit of compliance that governance attests".to_owned(),
        }
    };
    tiers::requirements(rules, record, tier).into_iter().filter(|one| !one.is_met()).map(describe).collect()
}
