//! Costs in rows, with their totals.

use std::collections::BTreeMap;

use alloy::primitives::U256;
use schemars::JsonSchema;
use serde::Serialize;

use super::day::Day;
use super::ledger::{Gap, Ledger, Service, Sums};
use crate::amount::Amount;
use crate::error::Result;
use crate::token::Tokens;

const ETHER_DECIMALS: u8 = 18;

/// What rows are told apart by. Different tokens never share a row.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Grouping {
    /// Each day has its own rows.
    pub by_day: bool,
    /// Each service has its own rows.
    pub by_service: bool,
    /// Each name has its own rows.
    pub by_name: bool,
}

/// An account's costs in a period.
#[derive(Debug, Clone, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct CostReport {
    /// The first day; `None` from the market's launch on.
    pub since: Option<Day>,
    /// The last day.
    pub until: Day,
    /// Ordered by day, service and name.
    pub rows: Vec<CostRow>,
    /// The sum of the rows for each token.
    pub totals: Vec<CostTotal>,
    /// The gas of all rows, in ether.
    pub gas: Amount,
    /// What the RPC could not give exactly.
    pub gaps: Vec<Gap>,
}

/// Some costs in one token. Day, service and name are `None` unless the rows are grouped by them.
#[derive(Debug, Clone, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct CostRow {
    /// The day; also `None` for the payments of [`Gap::FundDays`].
    pub day: Option<Day>,
    /// The kind of thing that was paid for.
    pub service: Option<Service>,
    /// The name of the lease, job, vault or function.
    pub name: Option<String>,
    /// The token's symbol. It and the next three are `None` in a row that has only gas.
    pub token: Option<String>,
    /// The price of time, storage, traffic and calls.
    pub usage: Option<Amount>,
    /// Match fees, the payer's fee, and the fees of nodes that join a function.
    pub fees: Option<Amount>,
    /// Usage and fees.
    pub total: Option<Amount>,
    /// The gas, in ether.
    pub gas: Amount,
}

/// All costs in one token.
#[derive(Debug, Clone, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct CostTotal {
    /// The token's symbol.
    pub token: String,
    /// The usage of all rows.
    pub usage: Amount,
    /// The fees of all rows.
    pub fees: Amount,
    /// Usage and fees.
    pub total: Amount,
    /// The part of the total that leases still lock, since their providers have not collected it.
    pub unsettled: Amount,
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct RowKey<'a> {
    day: Option<Day>,
    service: Option<Service>,
    name: Option<&'a str>,
    token: Option<u16>,
}

impl CostReport {
    pub(super) fn new(ledger: &Ledger, tokens: &Tokens, grouping: Grouping) -> Result<Self> {
        let mut rows = BTreeMap::<RowKey<'_>, Sums>::new();
        let mut totals = BTreeMap::<u16, Sums>::new();
        for entry in ledger.entries() {
            let key = RowKey {
                day: entry.day.filter(|_| grouping.by_day),
                service: grouping.by_service.then_some(entry.label.service),
                name: entry.label.name.as_deref().filter(|_| grouping.by_name),
                token: entry.label.token,
            };
            *rows.entry(key).or_default() += entry.sums;
            if let Some(token) = entry.label.token {
                *totals.entry(token).or_default() += entry.sums;
            }
        }
        Ok(Self {
            since: ledger.since,
            until: ledger.until,
            rows: rows.iter().map(|(key, sums)| row(key, sums, tokens)).collect::<Result<_>>()?,
            totals: totals.iter().map(|(token, sums)| total(*token, sums, tokens)).collect::<Result<_>>()?,
            gas: ether(rows.values().map(|sums| sums.gas_wei).sum()),
            gaps: ledger.gaps.iter().copied().collect(),
        })
    }
}

fn row(key: &RowKey<'_>, sums: &Sums, tokens: &Tokens) -> Result<CostRow> {
    let token = key.token.map(|id| tokens.by_id(id)).transpose()?;
    let amount = |units| token.map(|token| token.amount(units));
    Ok(CostRow {
        day: key.day,
        service: key.service,
        name: key.name.map(str::to_owned),
        token: token.map(|token| token.symbol.clone()),
        usage: amount(sums.usage),
        fees: amount(sums.fees),
        total: amount(sums.usage + sums.fees),
        gas: ether(sums.gas_wei),
    })
}

fn total(token: u16, sums: &Sums, tokens: &Tokens) -> Result<CostTotal> {
    let token = tokens.by_id(token)?;
    Ok(CostTotal {
        token: token.symbol.clone(),
        usage: token.amount(sums.usage),
        fees: token.amount(sums.fees),
        total: token.amount(sums.usage + sums.fees),
        unsettled: token.amount(sums.unsettled),
    })
}

fn ether(wei: U256) -> Amount {
    Amount { units: wei, decimals: ETHER_DECIMALS, symbol: "ether".to_owned() }
}
