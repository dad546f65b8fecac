//! The budget, and the paid time of leases. A lease is paid only a while ahead, so it ends by itself when its job's
//! process is gone. Each payment is in the journal before it is sent.

use std::time::Duration;

use iono_client::chain::CallContext as _;
use iono_client::{Client, ErrorKind, Result, U256, leases};
use iono_primitives::{LeaseState, OrderState};

use crate::context::Context;
use crate::event::JobEvent;
use crate::journal::{Entry, Rental, State};
use crate::spec::MIN_SECONDS;

/// By rounding, an extension may cost this many of the token's smallest units more than its seconds.
const ROUNDING: u64 = 3;
/// A shorter extension is not worth its transaction.
const MIN_EXTENSION: u64 = 10;
const CHECK_SECONDS: (u64, u64) = (5, 60);

/// The most that an order can cost.
#[derive(Debug, Clone, Copy)]
pub(crate) struct OrderPrice {
    pub(crate) match_fee: U256,
    /// For the whole duration, with the payer's fee.
    pub(crate) bill: U256,
    pub(crate) seconds: u32,
}

impl OrderPrice {
    pub(crate) fn of(&self, seconds: u32) -> U256 {
        if seconds == self.seconds {
            return self.match_fee + self.bill;
        }
        self.match_fee
            + (self.bill + U256::from(ROUNDING)) * U256::from(seconds) / U256::from(self.seconds)
            + U256::from(ROUNDING)
    }

    /// The seconds and the highest cost of the next order, if `wanted` of them share what is left. Fewer share it if
    /// that would buy too little.
    pub(crate) fn next(&self, left: U256, wanted: usize) -> Option<(u32, U256)> {
        let orders = left.checked_div(self.of(MIN_SECONDS)).unwrap_or(U256::MAX).min(U256::from(wanted));
        let share = left.checked_div(orders)?;
        let seconds =
            largest(MIN_SECONDS.into(), self.seconds.into(), |seconds| self.of(seconds as u32) <= share)?
                as u32;
        Some((seconds, self.of(seconds)))
    }
}

/// The largest number of a range that fits.
fn largest(mut low: u64, mut high: u64, fits: impl Fn(u64) -> bool) -> Option<u64> {
    while low < high {
        let middle = (low + high).div_ceil(2);
        if fits(middle) { low = middle } else { high = middle - 1 }
    }
    fits(low).then_some(low)
}

/// What is neither spent nor reserved.
pub(crate) fn left(context: &Context, state: &State) -> U256 {
    context.budget.map_or(U256::MAX, |budget| budget.saturating_sub(state.cost()))
}

/// 0 for a lease that has ended.
pub(crate) async fn seconds_left(client: &Client, lease: u64) -> Result<u64> {
    let (words, (_, now)) =
        tokio::try_join!(leases::existing_lease(client.chain(), lease), client.chain().head())?;
    Ok(leases::seconds_left(&words, now).unwrap_or(0))
}

/// The provider of an order, what it costs with all fees if it runs to its end, and whether that has come.
pub(crate) async fn bill(client: &Client, lease: u64) -> Result<(u32, U256, bool)> {
    let chain = client.chain();
    let (order, words, head) =
        tokio::try_join!(leases::order_words(chain, lease), leases::lease_words(chain, lease), chain.head())?;
    if words.provider == 0 {
        return Ok((
            0,
            U256::ZERO,
            matches!(order.order_state(), Some(OrderState::Void | OrderState::Cancelled)),
        ));
    }
    let locked = chain
        .lease_book()
        .lockedOf(U256::from(lease))
        .call()
        .await
        .or_call("cannot read the lease's lock")?;
    let cost = leases::cost(chain, lease, &order, &words, locked, head).await?;
    let ordered = || words.rate().extension_cost(0, words.duration.into(), words.decimals, words.payer_fee);
    let cost = cost.map_or_else(ordered, |cost| cost.whole) + U256::from(order.match_fee);
    Ok((words.provider, cost, words.lease_state() == Some(LeaseState::Closed)))
}

/// Extends a lease whenever half of its ordered time is left, until it is closed.
pub(crate) async fn keep_paid(context: &Context, index: usize) {
    let mut last_warning = None;
    loop {
        let rental = context.job.rental(index);
        let Some(lease) = rental.order.filter(|_| !rental.is_closed) else { return };
        let seconds = match extend_if_due(context, &rental, lease).await {
            Ok(seconds) => seconds,
            Err(error) => {
                if last_warning.replace(error.kind) != Some(error.kind)
                    && !context.job.rental(index).is_closed
                {
                    context.emit(JobEvent::NotExtended { lease, why: error.message });
                }
                u64::from(rental.seconds) / 20
            }
        };
        tokio::time::sleep(Duration::from_secs(seconds.clamp(CHECK_SECONDS.0, CHECK_SECONDS.1))).await;
    }
}

/// Gives the seconds until the next extension is due.
async fn extend_if_due(context: &Context, rental: &Rental, lease: u64) -> Result<u64> {
    let (chain, half) = (context.client.chain(), u64::from(rental.seconds) / 2);
    let (words, (_, now)) = tokio::try_join!(leases::existing_lease(chain, lease), chain.head())?;
    match leases::seconds_left(&words, now) {
        None | Some(0) => return Ok(u64::MAX),
        Some(left) if left > half => return Ok(left - half),
        Some(_) => {}
    }
    let price = |seconds| {
        words.rate().extension_cost(0, seconds, words.decimals, words.payer_fee) + U256::from(ROUNDING)
    };
    let seconds = context.job.record(|state| {
        let Some(now) = state.rentals.get(&rental.index).filter(|now| !now.is_closed) else {
            return (None, None);
        };
        let share = left(context, state) / U256::from(state.open_rentals().count());
        let seconds = largest(MIN_EXTENSION, half, |seconds| price(seconds) <= share);
        (
            seconds.map(|seconds| Entry::Rental(Rental { cost: now.cost + price(seconds), ..now.clone() })),
            seconds,
        )
    })?;
    let seconds =
        seconds.ok_or_else(|| iono_client::Error::new(ErrorKind::Usage, "the budget is used up"))?;
    let extended = context.client.lease(lease).extend(seconds as u32).await;
    // After other failures it may still be mined.
    if extended.as_ref().is_err_and(|error| matches!(error.kind, ErrorKind::Refused | ErrorKind::Funds)) {
        context
            .job
            .update_rental(rental.index, |rental| rental.cost = rental.cost.saturating_sub(price(seconds)))?;
    }
    extended.map(|_| seconds)
}

#[cfg(test)]
mod tests {
    use iono_primitives::Rate;
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn orders_stay_within_the_budget_and_can_pay_their_time(
            rate in 1..1_u128 << 60, seconds in 60..100_000_u32, fee in 0..100_000_u64, budget: u32, wanted in 1..20_usize,
        ) {
            let bill = |seconds: u32| Rate(rate).extension_cost(0, seconds.into(), 6, 250);
            let price = OrderPrice { match_fee: U256::from(fee), bill: bill(seconds), seconds };
            let mut left = U256::from(budget);
            for wanted in (1..=wanted).rev() {
                let Some((ordered, cost)) = price.next(left, wanted) else {
                    prop_assert!(left < price.of(MIN_SECONDS));
                    break;
                };
                prop_assert!((MIN_SECONDS..=seconds).contains(&ordered) && cost <= left);
                prop_assert!(bill(ordered) + price.match_fee <= cost);
                left -= cost;
            }
            prop_assert_eq!(price.next(U256::MAX, wanted).map(|order| order.0), Some(seconds));
        }
    }
}
