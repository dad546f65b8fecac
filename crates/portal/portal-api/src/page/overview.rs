//! What all leases of the account add up to. No provider is asked, so the page can show it at once.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::routing::get;
use axum::{Json, Router};
use iono_bindings::LeaseWords;
use iono_client::token::Tokens;
use iono_client::{Amount, Result, U256};
use iono_primitives::{LeaseState, OrderState};
use iono_time::HOUR;
use schemars::JsonSchema;
use serde::Serialize;

use super::portal::{Portal, Reader};
use crate::handler_error::Answered;

pub(super) fn routes() -> Router<Arc<Portal>> {
    Router::new().route("/api/overview", get(totals))
}

/// The orders and leases that have not ended.
#[derive(Debug, Default, Serialize, JsonSchema)]
pub(super) struct LeaseTotals {
    /// The number of leases that are billed.
    active: usize,
    /// The number of orders that take bids, and of leases that are pending or paused.
    waiting: usize,
    /// The active lease whose paid time ends first.
    next_end: Option<NextEnd>,
    /// One entry for each token in which an active lease is paid.
    rents: Vec<Rent>,
}

#[derive(Debug, PartialEq, Eq, Serialize, JsonSchema)]
struct NextEnd {
    lease: u64,
    seconds: u64,
}

/// What the active leases of one token cost, with the payer's fee.
#[derive(Debug, Serialize, JsonSchema)]
struct Rent {
    token: String,
    per_hour: Amount,
    /// The price of the time that these leases have left.
    paid_ahead: Amount,
}

#[derive(Default)]
struct RentUnits {
    per_hour: U256,
    paid_ahead: U256,
}

async fn totals(Reader(client): Reader) -> Answered<LeaseTotals> {
    let (records, tokens, (_, now)) =
        tokio::try_join!(client.order_records(), client.tokens(), client.chain().head())?;
    let leases: Vec<_> = records.iter().filter_map(|record| Some((record.order, record.lease?))).collect();
    let mut totals = add_up(&leases, &tokens, now)?;
    totals.waiting +=
        records.iter().filter(|record| record.words.order_state() == Some(OrderState::Open)).count();
    Ok(Json(totals))
}

fn add_up(leases: &[(u64, LeaseWords)], tokens: &Tokens, now: u64) -> Result<LeaseTotals> {
    let mut totals = LeaseTotals::default();
    let mut units_by_token = BTreeMap::<u16, RentUnits>::new();
    for (lease, words) in leases {
        let seconds = words.end.saturating_sub(now);
        match words.lease_state() {
            Some(LeaseState::Pending | LeaseState::Paused) => totals.waiting += 1,
            // A lease is not billed beyond its paid time, also if nobody has closed it yet.
            Some(LeaseState::Active) if seconds > 0 => {
                totals.active += 1;
                let price_of =
                    |seconds| words.rate().extension_cost(0, seconds, words.decimals, words.payer_fee);
                let units = units_by_token.entry(words.token).or_default();
                units.per_hour += price_of(HOUR);
                units.paid_ahead += price_of(seconds);
                if totals.next_end.as_ref().is_none_or(|next| seconds < next.seconds) {
                    totals.next_end = Some(NextEnd { lease: *lease, seconds });
                }
            }
            _ => {}
        }
    }
    for (token, units) in units_by_token {
        let token = tokens.by_id(token)?;
        totals.rents.push(Rent {
            token: token.symbol.clone(),
            per_hour: token.amount(units.per_hour),
            paid_ahead: token.amount(units.paid_ahead),
        });
    }
    Ok(totals)
}

#[cfg(test)]
mod tests {
    use iono_client::Address;
    use iono_client::token::Token;
    use iono_primitives::Rate;

    use super::*;

    #[test]
    fn only_leases_that_are_billed_count_with_their_fee() {
        let symbol = "DUSD".to_owned();
        let token =
            Token { id: 1, symbol, asset: Address::ZERO, decimals: 6, enabled: true, spon: false, price: 1 };
        let lease = |state: LeaseState, end: u64| LeaseWords {
            token: 1,
            decimals: 6,
            payer_fee: 100,
            rate: Rate::from_hourly("3.6").unwrap().0,
            state: state.code(),
            end,
            ..LeaseWords::default()
        };
        let leases = [
            (1, lease(LeaseState::Active, 3 * HOUR)),
            (2, lease(LeaseState::Active, 2 * HOUR)),
            (3, lease(LeaseState::Active, HOUR)),
            (4, lease(LeaseState::Paused, 9 * HOUR)),
            (5, lease(LeaseState::Closed, 9 * HOUR)),
        ];
        let totals = add_up(&leases, &Tokens(vec![token]), HOUR).unwrap();
        assert_eq!((totals.active, totals.waiting), (2, 1));
        assert_eq!(totals.next_end, Some(NextEnd { lease: 2, seconds: HOUR }));
        assert_eq!(totals.rents[0].per_hour.plain(), "7.272");
        assert_eq!(totals.rents[0].paid_ahead.plain(), "10.908");
    }
}
