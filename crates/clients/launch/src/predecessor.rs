//! Checks a plan that names a *predecessor*: an earlier market on the same chain, whose SPON the new market uses in
//! place of a token of its own.

use alloy::primitives::Address;
use iono_bindings::create3::address_of;
use iono_bindings::successions::IAccessManaged;
use iono_error::Result;
use iono_reader::chain::{CallContext as _, Chain};
use iono_reader::succession::spon_of_market;

use crate::plan::{Plan, Supply, address, wrong};

const KEY: &str = "parameters.predecessor";

/// The SPON of the plan's predecessor; `None` for a plan with a new SPON.
pub(crate) async fn spon(plan: &Plan, chain: &Chain) -> Result<Option<Address>> {
    let Some(named) = plan.parameters.get("predecessor").and_then(toml::Value::as_str) else {
        return Ok(None);
    };
    if let Some(table) = table_that_mints(plan) {
        return Err(wrong(
            table,
            "a market with a predecessor uses that one's SPON, and its launch mints none",
        ));
    }
    let deployer = address(named, KEY)?;
    let spon = spon_of_market(&chain.rpc, deployer).await.or_call("cannot read the predecessor")?;
    let spon = spon.ok_or_else(|| {
        wrong(KEY, format!("{deployer} has no market on this chain; take the `deployer` of its address book"))
    })?;
    let authority = IAccessManaged::new(spon, &chain.rpc).authority().call().await;
    let authority = authority.or_call("cannot read who governs SPON")?;
    // SPON's authority is the `AccessManager` that governs it. That has to be the predecessor's, or already this
    // market's, so that the plan can be run again after SPON was handed over.
    if authority != address_of(deployer, "AccessManager") && authority != chain.book.access_manager {
        return Err(wrong(KEY, "that market has no authority over its SPON; name the one that has"));
    }
    Ok(Some(spon))
}

fn table_that_mints(plan: &Plan) -> Option<&'static str> {
    if !plan.balances.is_empty() {
        Some("balances")
    } else if plan.faucet.is_some() {
        Some("faucet")
    } else if matches!(plan.supply, Some(Supply::Inflation {} | Supply::Spacebook(_))) {
        Some("supply")
    } else {
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_successor_can_schedule_an_emission_but_has_no_first_balances() {
        for (plan, expected) in [
            ("supply.preset = 'staspace'", None),
            ("supply.preset = 'inflation'", Some("supply")),
            ("balances.deployer = 1", Some("balances")),
            ("faucet = { dollars = 1, accounts_per_day = 1, days = 1 }", Some("faucet")),
        ] {
            assert_eq!(table_that_mints(&toml::from_str(plan).unwrap()), expected, "{plan}");
        }
    }
}
