//! Places the orders for one lease, one after the other, until one of them gets the lease or another is not worth its
//! gas.
//!
//! An order is *void* if it has ended without a match. It is placed again only if it had no bid, and then in two cases:
//! the providers were busy with other orders, which is called a lost race, or it was a direct order that its one
//! provider did not take. The next order is sent only when the last is known to be void, so that the tenant does not
//! pay for two leases.

use std::time::{Duration, Instant};

use alloy::primitives::U256;
use iono_bindings::OrderWords;
use iono_error::{Error, ErrorKind, Result};
use iono_primitives::OrderState;
use iono_time::format::format_span;
use iono_transactor::tx::StepReceipt;

use super::race::{self, LostRace, VoidOrder};
use super::revived::end_if_revived;
use super::{LeaseKeeper, Selection, Workload};
use crate::client::Client;
use crate::event::Event;
use crate::leases::order_words;
use crate::order::{Deployed, DirectPolicy, PendingOrder};
use crate::store::DeploymentRecord;

/// How often a rental orders again for a lost race. Each order costs gas, and one provider could claim a race each time.
const MAX_LOST_RACES: u32 = 10;

/// One lease on its way. [`Rental::run`] repeats two steps: [`Rental::place`] and [`Rental::wait`].
#[must_use]
pub struct Rental {
    keeper: LeaseKeeper,
    workload: Workload,
    /// When the first order was in a block.
    first_placed_at: Option<Instant>,
    /// The order that was placed last; `None` before the first, and between a void one and its replacement.
    latest: Option<PlacedOrder>,
    /// The rental's earlier orders, which were void when it last saw them.
    replaced: Vec<DeploymentRecord>,
    /// How many of its orders have found the providers busy.
    lost_races: u32,
    /// The transactions of all the rental's orders so far.
    receipts: Vec<StepReceipt>,
    /// What the rental's orders have moved into escrow, in the token's smallest unit.
    deposited: U256,
}

#[derive(Clone)]
struct PlacedOrder {
    id: u64,
    block: u64,
    record: DeploymentRecord,
    /// The provider that the keeper has chosen; `None` in an auction.
    chosen_provider: Option<u32>,
}

impl Rental {
    pub(super) fn new(keeper: LeaseKeeper, workload: Workload) -> Self {
        Self {
            keeper,
            workload,
            first_placed_at: None,
            latest: None,
            replaced: Vec::new(),
            lost_races: 0,
            receipts: Vec::new(),
            deposited: U256::ZERO,
        }
    }

    /// The record of the rental's order, unless it has placed none since the last one that was void. The client's store
    /// drops the record of an order that has ended, but this one stays.
    pub fn record(&self) -> Option<&DeploymentRecord> {
        self.latest.as_ref().map(|order| &order.record)
    }

    /// The provider that the keeper has chosen for that order; `None` in an auction.
    pub fn chosen_provider(&self) -> Option<u32> {
        self.latest.as_ref()?.chosen_provider
    }

    /// Orders until the workload is ready. `on_order` gets the number of each order once that is in a block.
    pub async fn run(&mut self, on_order: impl Fn(u64) -> Result<()>) -> Result<Deployed> {
        loop {
            let order = self.place().await?;
            if let Err(failure) = on_order(order.id()) {
                self.end_revived_orders().await;
                return Err(failure);
            }
            if let Some(deployed) = self.wait(order).await? {
                return Ok(deployed);
            }
        }
    }

    /// Sends an order, and returns when it is in a block.
    pub async fn place(&mut self) -> Result<PendingOrder> {
        // Each order gets the whole time limit, and not what the earlier ones have left of it. Otherwise the wait for
        // the last one could end while that is still open, and it could become a lease that is billed.
        let Workload { manifest, options, max_cost, selection, prefers_ready_images } = &self.workload;
        let policy = DirectPolicy {
            bookings: &self.keeper.bookings,
            avoids_auctions: *selection == Selection::Direct,
            prefers_ready_images: *prefers_ready_images,
        };
        let client = self.client_for_next_order();
        let placed = Box::pin(client.place_order_with(manifest, options, *max_cost, Some(policy))).await;
        if placed.is_err() {
            self.end_revived_orders().await;
        }
        let mut order = placed?;

        self.first_placed_at.get_or_insert_with(Instant::now);
        self.latest = Some(PlacedOrder {
            id: order.id(),
            block: order.placed_block,
            record: order.record.clone(),
            chosen_provider: order.booking.as_ref().map(|booking| booking.provider()),
        });
        self.carry_payments_over(&mut order);
        Ok(order)
    }

    /// Waits until the order's workload is ready. Returns `None` if the order is void and another one is worth placing.
    pub async fn wait(&mut self, order: PendingOrder) -> Result<Option<Deployed>> {
        let outcome = match Box::pin(order.wait()).await {
            Ok(deployed) => Ok(deployed),
            Err(failure) => match self.recover(failure).await {
                Ok(()) => return Ok(None),
                Err(failure) => Err(failure),
            },
        };
        self.end_revived_orders().await;
        outcome.map(Some)
    }

    /// Ends the rental's order or that order's lease, for a caller that will not resume it after a failure.
    pub async fn give_up(mut self) -> Result<()> {
        self.end_revived_orders().await;
        let Some(order) = &self.latest else { return Ok(()) };
        self.keeper.client.end_deployment(&order.record).await.map(drop)
    }

    /// Ends any earlier order of this rental that is no longer void.
    async fn end_revived_orders(&mut self) {
        // A record leaves the list only after its check, so that the client gets it if this is aborted.
        while let Some(record) = self.replaced.last() {
            end_if_revived(&self.keeper.client, record).await;
            self.replaced.pop();
        }
    }

    /// Takes the failure of its order. Returns `Ok` if the order is void and another one is worth placing.
    async fn recover(&mut self, failure: Error) -> Result<()> {
        if failure.kind != ErrorKind::NoMatch {
            return Err(failure);
        }
        let Some(order) = self.latest.clone() else { return Err(failure) };
        let Ok(Some(words)) = self.words_if_without_bids(&order).await else { return Err(failure) };
        let void = VoidOrder { id: order.id, block: order.block, words };
        let reason = match order.chosen_provider {
            Some(provider) => self.turn_from(provider, &void).await,
            None => {
                // An auction is repeated only after a lost race.
                let Some(race) = self.lost_race(&void).await else { return Err(failure) };
                race.to_string()
            }
        };
        if self.time_left().is_zero() {
            return Err(out_of_time(order.id, &reason, self.workload.options.timeout));
        }
        self.keeper.client.emit(Event::OrderingAgain { order: order.id, reason });
        self.latest = None;
        self.replaced.push(order.record);
        Ok(())
    }

    /// The order's words if it is void for lack of bids, and nothing is left that could be resumed.
    async fn words_if_without_bids(&self, order: &PlacedOrder) -> Result<Option<OrderWords>> {
        let client = &self.keeper.client;
        // A re-org may have given the number to another order. The record goes only when this one has ended.
        if client.store().deployment(order.record.hash).await?.is_some() {
            return Ok(None);
        }
        let words = order_words(client.chain(), order.id).await?;
        // `occupancy` has a bit for each bid. An order with bids pays a forfeit even if it becomes void, so repeating
        // such orders could cost more than the workload's `max_cost`.
        let is_without_bids = words.order_state() == Some(OrderState::Void) && words.occupancy == 0;
        Ok(is_without_bids.then_some(words))
    }

    /// Keeps the next order away from a provider that has not taken a direct one. Returns the reason for the tenant.
    async fn turn_from(&mut self, provider: u32, order: &VoidOrder) -> String {
        self.keeper.note_declined(provider);
        let has_filled_up = race::has_filled_up(&self.keeper.client, order, provider).await == Ok(true);
        let was_busy =
            if has_filled_up { self.count_lost_race() } else { self.lost_race(order).await.is_some() };
        if was_busy {
            return format!("provider {provider} was busy with other orders");
        }
        // Its reason may hold for all providers, and one auction asks them all.
        self.workload.selection = Selection::Auction;
        self.workload.prefers_ready_images = false;
        format!("provider {provider} did not take it")
    }

    /// The race that an order has lost, if the rental may order again for it. `None` also if the chain does not tell,
    /// so that the tenant gets the failure of the order itself.
    async fn lost_race(&mut self, order: &VoidOrder) -> Option<LostRace> {
        let race = race::investigate(&self.keeper.client, order).await.ok()??;
        self.count_lost_race().then_some(race)
    }

    /// Counts a lost race, and returns whether the rental may still order again.
    fn count_lost_race(&mut self) -> bool {
        self.lost_races += 1;
        self.lost_races <= MAX_LOST_RACES
    }

    fn time_left(&self) -> Duration {
        let waited = self.first_placed_at.map_or(Duration::ZERO, |since| since.elapsed());
        self.workload.options.timeout.saturating_sub(waited)
    }

    /// The client for the next order. After the first order it drops the notes about the manifest, which the tenant has
    /// heard already.
    fn client_for_next_order(&self) -> Client {
        let client = self.keeper.client.clone();
        if self.first_placed_at.is_none() {
            return client;
        }
        self.keeper.client.reporting_to(move |event| match event {
            Event::ManifestWarning { .. }
            | Event::DefaultDuration
            | Event::PriceInterpreted { .. }
            | Event::PriceConverted { .. }
            | Event::FoundUnfinished { .. } => {}
            event => client.emit(event),
        })
    }

    /// The result of the last order reports the transactions and deposits of all.
    fn carry_payments_over(&mut self, order: &mut PendingOrder) {
        self.receipts.append(&mut order.receipts);
        order.receipts.clone_from(&self.receipts);
        if let Some(cost) = &mut order.cost {
            self.deposited += cost.deposit.units;
            cost.deposit.units = self.deposited;
        }
    }
}

impl Drop for Rental {
    fn drop(&mut self) {
        self.keeper.client.unchecked_void_orders.lock().append(&mut self.replaced);
    }
}

fn out_of_time(order: u64, reason: &str, timeout: Duration) -> Error {
    let limit = format_span(timeout.as_secs());
    let why = format!(
        "nobody bid for order {order} within {limit}: {reason}; what it reserved is back in the escrow account"
    );
    Error::new(ErrorKind::NoMatch, why).hint("order again later; --timeout keeps ordering for longer")
}
