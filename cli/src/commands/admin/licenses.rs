//! `iono admin slark`: sales, grants, bans and tiers of licenses of Slark nodes (SP-46, SP-48).

use iono_admin::licenses;
use iono_client::{Error, ErrorKind, Result};
use serde_json::json;

use crate::args::slark::AdminSlark as Args;
use crate::commands::sent;
use crate::commands::slark::licenses::report;
use crate::context::Context;
use crate::output::Report;

pub(super) async fn run(context: &Context, args: Args) -> Result<Report> {
    match args {
        Args::Sale { tier, count, price, token } => sale(context, tier, count, price, token.as_deref()).await,
        Args::Grant { to, tier } => {
            let done = licenses::grant(context.client().await?, &to, tier).await?;
            let lines: Vec<String> = done
                .granted
                .iter()
                .map(|granted| format!("license {} of tier {tier}: {}", granted.license, granted.owner))
                .collect();
            Ok(Report::new(&done, lines.join("\n")))
        }
        Args::Ban { licenses, off } => {
            let changed = context.client().await?.licenses()?.set_banned(licenses.ids(), !off).await?;
            Ok(report(&changed, if off { "no longer banned" } else { "banned from use" }))
        }
        Args::Places { tier, places } => {
            let receipt = licenses::set_places(context.client().await?, tier, places).await?;
            let text = format!("{places} licenses can be promoted into tier {tier}");
            Ok(sent::report(receipt, json!({"tier": tier, "places": places}), text))
        }
        Args::Tier { licenses, to } => {
            let changed = context.client().await?.licenses()?.set_tier(licenses.ids(), to).await?;
            Ok(report(&changed, &format!("now in tier {to}")))
        }
    }
}

async fn sale(
    context: &Context,
    tier: u8,
    count: u32,
    price: Option<String>,
    token: Option<&str>,
) -> Result<Report> {
    if price.is_none() && count > 0 {
        return Err(Error::new(ErrorKind::Usage, "--price is missing: what does a license cost?"));
    }
    let price = price.unwrap_or_else(|| "0".to_owned());
    let set = licenses::set_sale(context.client().await?, tier, count, &price, token).await?;
    let text = match count {
        0 => format!("tier {tier}: none for sale"),
        _ => format!("tier {tier}: {count} for sale at {} each", set.token.show(set.price)),
    };
    let result = json!({"tier": tier, "count": count, "price": price, "token": set.token.symbol});
    Ok(sent::report(set.receipt, result, text))
}
