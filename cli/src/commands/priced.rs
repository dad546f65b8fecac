//! A command's result with its total in dollars.

use iono_client::Amount;
use iono_client::whole_price::WholePrice;
use serde::Serialize;

/// A command's result with its price including gas. In JSON, `whole_price` stands beside the result's own fields.
#[derive(Serialize)]
pub(super) struct Priced<T> {
    #[serde(flatten)]
    pub(super) result: T,
    /// The price including gas; `None` if the chain has not told the gas.
    pub(super) whole_price: Option<WholePrice>,
}

/// The total with its parts, or the amount alone if the gas is not known.
pub(super) fn describe_cost(whole_price: Option<&WholePrice>, amount: &Amount) -> String {
    whole_price.map_or_else(|| format!("{amount} with fees"), WholePrice::to_string)
}

/// A further line with the total of an amount and the gas of `what`. It is empty if the gas is not known.
pub(super) fn line_with_gas(whole_price: Option<&WholePrice>, what: &str) -> String {
    whole_price.map(|price| format!("\nwith the gas of {what}, that is {price}")).unwrap_or_default()
}
