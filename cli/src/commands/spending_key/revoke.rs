//! `iono spending-key revoke`: ends a key's rights, and returns all that it holds to its owner.

use alloy::primitives::U256;
use iono_client::lease::Ending;
use iono_client::spending_keys::{GasMoney, GasTokens};
use iono_client::spon::Spon;
use iono_client::{Amount, Result};
use serde::Serialize;

use super::view::plain_ether;
use super::{find, signer};
use crate::args::spending_key::Revoke;
use crate::commands::lifecycle::describe_ending;
use crate::context::Context;
use crate::output::Report;

#[derive(Serialize)]
struct Revoked {
    name: String,
    /// The leases and orders that `--close` has tried to end.
    endings: Vec<Ending>,
    /// The leases and orders that go on.
    open: Vec<u64>,
    withdrawn: Amount,
    token: String,
    collected_spon: Spon,
    returned_ether: String,
    /// The tokens for gas that the signer has sent back.
    returned_gas_tokens: Option<GasTokens>,
}

pub(super) async fn run(context: &Context, args: &Revoke) -> Result<Report> {
    let name = &args.name;
    let key = find(context, name).await?;
    // The rights end first, or a thief could order again while the leases are closed.
    if key.info().await?.signer.is_some() {
        key.revoke().await?;
        context.output.note(&format!("the signer of {name} has no rights any more"));
    }
    let endings = if args.close { key.close_all().await? } else { Vec::new() };

    // Take back the free balance, the SPON that the market has paid for failures of providers, and the signer's gas.
    let free = key.info().await?.free;
    if !free.is_zero() {
        key.withdraw(free).await?;
    }
    let compensation = key.collect_compensation().await?;
    let gas = signer::retire(context, &key).await;

    let open = key.open_orders().await?;
    if !open.is_empty() && !args.close {
        let numbers: Vec<String> = open.iter().map(u64::to_string).collect();
        context.output.warn(&format!(
            "these leases run until their paid time ends: {}; `iono spending-key revoke {name} --close` closes them \
             and returns the rest",
            numbers.join(", ")
        ));
    }

    let withdrawn = key.token().amount(free);
    let mut lines: Vec<String> =
        endings.iter().map(|ending| describe_ending(ending, context.global.dry_run)).collect();
    lines.push(format!(
        "spending key {name} is revoked; you got back {}",
        describe_returns(&withdrawn, compensation, &gas)
    ));
    let status = endings.iter().find_map(|ending| ending.error.as_ref()).map_or(0, |error| error.kind as u8);
    let revoked = Revoked {
        name: name.clone(),
        endings,
        open,
        withdrawn,
        token: key.token().symbol.clone(),
        collected_spon: compensation.into(),
        returned_ether: plain_ether(gas.wei),
        returned_gas_tokens: gas.gas_tokens(),
    };
    Ok(Report { status, ..Report::new(&revoked, lines.join("\n")) })
}

fn describe_returns(withdrawn: &Amount, compensation: U256, gas: &GasMoney) -> String {
    let mut returns = vec![withdrawn.to_string()];
    if !compensation.is_zero() {
        returns.push(format!("{} SPON of compensation", Spon::from(compensation)));
    }
    if !gas.is_zero() {
        returns.push(format!("the signer's {gas}"));
    }
    returns.join(" and ")
}
