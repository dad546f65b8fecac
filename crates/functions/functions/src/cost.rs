//! What a function costs (SS-16).

use alloy::primitives::{B256, U256};
use iono_client::market::QuoteOptions;
use iono_client::order::Price;
use iono_client::{Amount, Result};
use iono_rounds::Kind;
use serde::Serialize;

use crate::function::Functions;
use crate::manifest;
use crate::project::Project;

const HOURS_A_MONTH: f64 = 730.0;
/// Gas of a report with an empty callback: a base, and a part for each node.
const REPORT_GAS: (u64, u64) = (61_000, 9_000);

/// The costs of a project on this market.
#[derive(Debug, Clone, Serialize)]
pub struct Cost {
    /// Its number of nodes.
    pub nodes: usize,
    /// Dollars for all leases, by the median of providers' lists; `None` if none has one.
    pub rent_a_month: Option<f64>,
    /// For all nodes, once for each version.
    pub joining: Amount,
    /// A call over HTTP with the given usage.
    pub call: Amount,
    /// What a call on the chain adds for its report at the present gas price, without its callback.
    pub gas: Amount,
    /// What a call on the chain reserves.
    pub reserve: Amount,
}

impl Functions {
    /// For calls of so many milliseconds and outbound requests.
    pub async fn cost(
        &self,
        project: &Project,
        token: Option<&str>,
        millis: u32,
        requests: u32,
    ) -> Result<Cost> {
        let (tokens, gas_price) = (self.client.tokens().await?, self.gas_price().await?);
        let token = token.map_or_else(|| tokens.default(), |token| tokens.find(token))?;
        let plan = project.plan(token, gas_price, self.split(token.id, None).await?).await?;
        let (terms, nodes) = (&plan.terms, plan.secrets.len());
        let price =
            Price { token: Some(token.id.to_string()), max_rate: Some(plan.rent.clone()), duration: None };
        let manifest = manifest::for_order(B256::ZERO, &plan.definition, &plan.secrets[0]);
        let quote = self.client.quote(&manifest, &QuoteOptions { price, ..QuoteOptions::default() }).await?;
        let hourly = quote.price_lists.and_then(|lists| lists.dollars_per_hour);
        let price_of = |bill: u128| {
            let shares = U256::from(terms.validationShare) * U256::from(terms.validators);
            let for_nodes = U256::from(bill) * U256::from(nodes) + shares;
            for_nodes + for_nodes * U256::from(terms.ownerFee) / U256::from(10_000)
        };
        let wei = U256::from(REPORT_GAS.0 + REPORT_GAS.1 * nodes as u64) * U256::from(gas_price);
        Ok(Cost {
            nodes,
            rent_a_month: hourly.map(|range| range.median * HOURS_A_MONTH * nodes as f64),
            joining: token.amount(U256::from(terms.joinFee) * U256::from(nodes)),
            call: token
                .amount(price_of(plan.definition.rules(terms, Kind::Signed).prices.bill(millis, requests))),
            gas: token.amount(wei * U256::from(terms.gasRate) / U256::from(10_u64.pow(18))),
            reserve: token.amount(price_of(terms.maxBill.to()) + U256::from(terms.gasCap)),
        })
    }
}

/// The paper's costs in dollars, which leave out rent and gas.
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct PaperCost {
    /// A GB for a month.
    pub storage: f64,
    /// A GB of a database for a month.
    pub database: f64,
    /// A call of 200 ms with 512 MB.
    pub call: f64,
}

impl PaperCost {
    /// Each node costs twice the list price of AWS.
    #[must_use]
    pub fn of(nodes: usize) -> Self {
        let factor = 2.0 * nodes as f64;
        Self { storage: 0.023 * factor, database: 0.115 * factor, call: 0.000_016_67 * 0.5 * 0.2 * factor }
    }
}

#[cfg(test)]
mod tests {
    /// SS-16. The paper's $52.20 and $522 for 10 and 100 years of storage are errors. So are its saving of 766,283
    /// times in a year, and its prices for 100 and 1,000 calls, which are ten times too high.
    #[test]
    fn ten_nodes_have_the_papers_costs() {
        let cost = super::PaperCost::of(10);
        let table = [
            (cost.storage, "0.46"),
            (cost.storage * 12.0, "5.52"),
            (cost.storage * 120.0, "55.20"),
            (cost.storage * 1_200.0, "552.00"),
            (4e6 / (cost.storage * 12.0), "724637.7"),
            (cost.database, "2.30"),
            (cost.database * 12.0, "27.60"),
            (cost.database * 1_200.0, "2760.00"),
            (cost.call, "0.000033"),
            (cost.call * 100.0, "0.0033"),
            (cost.call * 1_000.0, "0.033"),
        ];
        for (value, printed) in table {
            let decimals = printed.len() - printed.find('.').unwrap() - 1;
            assert_eq!(format!("{value:.decimals$}"), printed);
        }
    }
}
