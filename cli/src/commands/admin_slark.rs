//! `iono admin slark`: sales, grants, bans and tiers of licenses of Slark nodes (SP-46, SP-48).

use alloy::primitives::aliases::U96;
use alloy::primitives::{Address, U256};
use iono_bindings::{ISlarkLicense, ISlarkRegistry, Sale};
use iono_client::token::Tokens;
use iono_client::tx::{Step, StepReceipt};
use iono_client::{Error, ErrorKind, Result, slark};
use serde::Serialize;

use super::sent::send_only;
use super::slark_licenses::report;
use crate::args::slark::AdminSlark as Args;
use crate::context::Context;
use crate::output::Report;

#[derive(Serialize)]
struct PlacesSet {
    tier: u8,
    places: u32,
}

pub(crate) async fn run(context: &Context, args: Args) -> Result<Report> {
    match args {
        Args::Sale { tier, count, price, token } => sale(context, tier, count, price, token.as_deref()).await,
        Args::Grant { to, tier } => grant(context, &to, tier).await,
        Args::Ban { licenses, off } => {
            let changed = context.client().await?.licenses()?.set_banned(licenses.ids(), !off).await?;
            Ok(report(&changed, if off { "no longer banned" } else { "banned from use" }))
        }
        Args::Places { tier, places } => {
            let chain = context.chain().await?;
            let call = ISlarkRegistry::setPlacesCall { tier: U256::from(tier), places: U256::from(places) };
            let doing = format!("set the places of tier {tier}");
            let step = Step::new("set_places", doing, *slark::registry(&chain)?.address(), &call);
            let text = format!("{places} licenses can be promoted into tier {tier}");
            let result = PlacesSet { tier, places };
            send_only(context, step, result, text).await
        }
        Args::Tier { licenses, to } => {
            let changed = context.client().await?.licenses()?.set_tier(licenses.ids(), to).await?;
            Ok(report(&changed, &format!("now in tier {to}")))
        }
    }
}

#[derive(Serialize)]
struct SaleSet<'a> {
    tier: u8,
    count: u32,
    price: String,
    token: &'a str,
}

async fn sale(
    context: &Context,
    tier: u8,
    count: u32,
    price: Option<String>,
    token: Option<&str>,
) -> Result<Report> {
    let price = match price {
        None if count > 0 => {
            return Err(Error::new(ErrorKind::Usage, "--price is missing: what does a license cost?"));
        }
        price => price.unwrap_or_else(|| "0".to_owned()),
    };
    let chain = context.chain().await?;
    let tokens = Tokens::load(&chain).await?;
    let token = context.client().await?.pick_token(&tokens, token)?;
    let units = token.parse(&price)?;
    let too_large = |_| Error::new(ErrorKind::Usage, format!("{price} is too large a price"));
    let units_each = U96::try_from(units.saturating_to::<u128>()).map_err(too_large)?;
    let sale = Sale { asset: token.asset, price: units_each, left: count };
    let call = ISlarkLicense::setSaleCall { tier: U256::from(tier), sale };
    let doing = format!("sell licenses of tier {tier}");
    let step = Step::new("set_sale", doing, *slark::licenses(&chain)?.address(), &call);
    let text = match count {
        0 => format!("tier {tier}: none for sale"),
        _ => format!("tier {tier}: {count} for sale at {} each", token.show(units)),
    };
    let result = SaleSet { tier, count, price, token: &token.symbol };
    send_only(context, step, result, text).await
}

#[derive(Serialize)]
struct GrantedLicense {
    license: u32,
    owner: Address,
}

#[derive(Serialize)]
struct Granted {
    tier: u8,
    granted: Vec<GrantedLicense>,
    transactions: Vec<StepReceipt>,
}

async fn grant(context: &Context, to: &[Address], tier: u8) -> Result<Report> {
    let chain = context.chain().await?;
    let at = *slark::licenses(&chain)?.address();
    let step = |to: &Address| {
        let call = ISlarkLicense::grantCall { to: *to, tier: U256::from(tier) };
        Step::new("grant", format!("grant {to} a license"), at, &call)
    };
    let sender = context.sender().await?;
    let sent = sender.send_each(to.iter().map(step).collect()).await?;
    sender.finish()?;
    let granted = sent.iter().filter_map(StepReceipt::event::<ISlarkLicense::LicenseSold>);
    let granted: Vec<(u32, Address)> =
        granted.map(|event| (event.license.saturating_to(), event.owner)).collect();
    let list = granted.iter().map(|&(id, owner)| GrantedLicense { license: id, owner }).collect::<Vec<_>>();
    let result = Granted { tier, granted: list, transactions: sent };
    let lines = granted.iter().map(|(id, owner)| format!("license {id} of tier {tier}: {owner}"));
    Ok(Report::new(&result, lines.collect::<Vec<_>>().join("\n")))
}
