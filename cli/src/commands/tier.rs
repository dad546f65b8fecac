//! `iono tier`: the trust tiers, and where a provider stands between them (SP-6 to SP-8).

use iono_client::Result;
use iono_client::eras::hundredths;
use iono_client::rewards::{LatestEra, NextEra, TierMove, TierStanding, TrustTier};

use crate::args::rewards::Tier;
use crate::context::Context;
use crate::output::{Report, format_pairs, table};

pub(crate) async fn run(context: &Context, args: &Tier) -> Result<Report> {
    let rewards = context.client().await?.rewards().await?;
    Ok(match args.provider {
        Some(provider) => standing(&rewards.standing(provider).await?),
        None => all_tiers(&rewards.tiers().await?),
    })
}

fn all_tiers(tiers: &[TrustTier]) -> Report {
    let rows = tiers.iter().map(|tier| {
        vec![
            tier.tier.to_string(),
            format!("> {}%", hundredths(tier.uptime_bp)),
            format!("> {}%", hundredths(tier.completion_bp)),
            format!("< {} ms", tier.response_ms),
            format!("> {}", tier.rating),
            tier.stake.to_string(),
            if tier.audit { "yes" } else { "" }.to_owned(),
            tier.multiplier.clone(),
        ]
    });
    let head = ["TIER", "UPTIME", "COMPLETION", "RESPONSE", "RATING", "STAKE", "AUDIT", "MULTIPLIER"];
    Report::new(&tiers, table(&head, rows))
}

fn standing(standing: &TierStanding) -> Report {
    let mut lines = vec![("provider", format!("{} in trust tier {}", standing.provider, standing.tier))];
    if let Some(LatestEra { era, rewarded_hours: hours, liveness, bonus, penalty, .. }) = &standing.latest {
        let text = format!("{era}: {liveness} SPON for {hours} hours, bonus {bonus}, penalty {penalty}");
        lines.push(("latest era", text));
    }
    if let Some(next) = &standing.next_era {
        let NextEra {
            proven_units,
            rewarded_units,
            trust_multiplier,
            attribute_multiplier,
            attributes,
            reward,
        } = next;
        lines.extend([
            ("capacity", format!("{proven_units} units are proven, the stake covers {rewarded_units}")),
            ("multiplier", format!("{trust_multiplier} for trust + {attribute_multiplier} for {attributes}")),
            ("next era", format!("about {reward} SPON, with its delegators")),
        ]);
    }
    for (name, progress) in [("promotion", &standing.promotion), ("demotion", &standing.demotion)] {
        let Some(TierMove { tier, eras, eras_needed, missing }) = progress else { continue };
        lines.push((name, format!("to tier {tier} after {eras_needed} eras in a row; {eras} so far")));
        lines.extend(missing.iter().map(|missing| ("  missing", missing.clone())));
    }
    Report::new(standing, format_pairs(&lines))
}
