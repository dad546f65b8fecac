//! Orders: order → bids → match → lease → confirmation → manifest → URLs. Each step reads its state from the
//! chain, so an interrupted deployment can be continued.

mod addresses;
mod availability;
mod bids;
mod bookings;
mod checkpoint;
mod direct;
mod end;
mod features;
mod follow;
mod funding;
mod key_options;
mod listed_prices;
mod misfit;
mod own_images;
mod pause;
mod pending;
mod place;
mod prepare;
mod pulls;
mod renewal;
mod resume;
mod room;
mod start;

use alloy::primitives::U256;
use iono_bindings::IOrderBook;
use iono_error::Result;
use iono_transactor::tx::{Step, StepReceipt};
use serde::Serialize;

pub use self::bids::{Bids, DecliningProvider, ScoredBid};
pub(crate) use self::bookings::Bookings;
pub(crate) use self::direct::DirectPolicy;
pub use self::features::Needs;
pub use self::listed_prices::ListedPrice;
pub use self::pause::OrderPause;
pub use self::pending::{Blocks, Deployed, PendingOrder, Seconds};
pub use self::place::OrderOptions;
pub use self::room::SuitableProvider;
use crate::client::Client;
pub use crate::draft::{Price, ProviderFilter};
pub use crate::event::{OrderCost, Unfinished};

/// A handle of an order. Its lease has the same number.
#[derive(Debug, Clone)]
pub struct Order {
    client: Client,
    id: u64,
}

/// A decided order.
#[derive(Debug, Clone, Serialize)]
pub struct Resolved {
    /// The order's number.
    pub order: u64,
    /// The winner; 0 if there is none.
    pub provider: u32,
    /// Whether the order ended without a lease.
    pub void: bool,
    /// The transactions that were sent.
    pub transactions: Vec<StepReceipt>,
}

/// A cancelled order.
#[derive(Debug, Clone, Serialize)]
pub struct Cancelled {
    /// The order's number.
    pub order: u64,
    /// The transactions that were sent.
    pub transactions: Vec<StepReceipt>,
}

impl Client {
    /// The order with this number. Nothing is read yet.
    pub fn order(&self, id: u64) -> Order {
        Order { client: self.clone(), id }
    }
}

impl Order {
    /// The order's number.
    pub fn id(&self) -> u64 {
        self.id
    }

    /// Decides the order, as matchmakers do.
    pub async fn resolve(&self) -> Result<Resolved> {
        let order = self.id;
        let book = self.client.chain().book.order_book;
        let call = IOrderBook::resolveCall { order: U256::from(order) };
        let sent =
            self.client.send(Step::new("resolve", format!("resolve order {order}"), book, &call)).await?;
        let provider: u32 =
            sent.event::<IOrderBook::OrderMatched>().map_or(0, |event| event.provider.saturating_to());
        let void = sent.event::<IOrderBook::OrderVoided>().is_some();
        Ok(Resolved { order, provider, void, transactions: vec![sent] })
    }
}
