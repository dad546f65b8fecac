//! Describes what a new market begins with, for a dry run. No I/O.

use alloy::primitives::U256;

use super::{DOLLAR_DECIMALS, Launch};
use crate::plan::{Faucet, Plan, Supply};
use crate::units::{Unit, show_decimal};
use crate::value::{Origin, PlannedValue};

/// `launch` is made from `plan`, and its lists begin in the plan's order.
pub(super) fn values(plan: &Plan, launch: &Launch) -> Vec<PlannedValue> {
    let mut values = Vec::new();
    for (owner, wei) in plan.balances.keys().zip(&launch.balances) {
        values.push(number(&format!("balances.{owner}"), *wei, Unit::Wei));
    }
    if let Some(faucet) = &plan.faucet {
        values.extend(faucet_values(faucet, launch));
    }
    for (asset, price) in launch.tokens.iter().zip(&launch.prices) {
        values.push(number(&format!("tokens.{asset}.price"), *price, Unit::Price));
    }
    for sale in &plan.licenses {
        let key = format!("licenses.tier{}", sale.tier);
        values.push(number(&format!("{key}.count"), U256::from(sale.count), Unit::Count("licenses")));
        let token = sale.token.trim();
        values.push(value(&format!("{key}.price"), &sale.price, token, format!("{} {token}", sale.price)));
    }
    if let Some(supply) = &plan.supply {
        values.extend(supply_values(supply, launch));
    }
    values
}

fn faucet_values(faucet: &Faucet, launch: &Launch) -> [PlannedValue; 4] {
    let [spon, dollars] = launch.faucetLimits;
    let show_dollars = |units| format!("{} TESTUSD", show_decimal(units, DOLLAR_DECIMALS));
    let gifts = launch.faucetAccounts * U256::from(faucet.days);
    let all_spon = Unit::Wei.show(spon * gifts);
    let filling = format!("{} days: {all_spon} and {}", faucet.days, show_dollars(launch.testDollars));
    [
        number("faucet.spon", spon, Unit::Wei),
        value("faucet.dollars", dollars, "1e-6 dollars", show_dollars(dollars)),
        number("faucet.accounts_per_day", launch.faucetAccounts, Unit::Count("accounts")),
        value("faucet.days", faucet.days, "days", filling),
    ]
}

fn supply_values(supply: &Supply, launch: &Launch) -> Vec<PlannedValue> {
    let preset = match supply {
        Supply::Inflation {} => "inflation",
        Supply::Staspace {} => "staspace",
        Supply::Spacebook(_) => "spacebook",
    };
    let first_emission = launch.emission.first().map_or(U256::ZERO, |step| U256::from(step.perEra));
    let schedule = format!("{preset}: {} in the second era", Unit::Wei.show(first_emission));
    let mut values = vec![value("supply.preset", preset, "preset", schedule)];
    let Supply::Spacebook(allocations) = supply else { return values };

    // The last balances are that of the liquidity, and then one for each lock.
    let first_locked = launch.balances.len() - launch.locks.len();
    let liquidity = launch.balances[first_locked - 1];
    let text = format!("{} for {}", Unit::Wei.show(liquidity), launch.accounts[first_locked - 1]);
    values.push(value("supply.liquidity", liquidity, Unit::Wei.name(), text));
    for (lock, wei) in launch.locks.iter().zip(&launch.balances[first_locked..]) {
        let key = format!("supply.{}", lock.name.trim_end_matches("Lock").to_lowercase());
        let cliff = Unit::Seconds.show(U256::from(lock.cliff));
        let duration = Unit::Seconds.show(U256::from(lock.duration));
        let text =
            format!("{} for {}, after {cliff}, over {duration}", Unit::Wei.show(*wei), lock.beneficiary);
        values.push(value(&key, wei, Unit::Wei.name(), text));
    }
    let scheduling = allocations.scheduling_percent;
    values.push(value("supply.scheduling_percent", scheduling, "percent", format!("{scheduling}%")));
    values
}

fn number(key: &str, number: U256, unit: Unit) -> PlannedValue {
    value(key, number, unit.name(), unit.show(number))
}

fn value(key: &str, value: impl ToString, unit: &str, text: String) -> PlannedValue {
    PlannedValue {
        key: key.to_owned(),
        value: value.to_string(),
        unit: unit.to_owned(),
        text,
        from: Origin::Plan,
    }
}
