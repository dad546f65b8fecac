//! The one way from a workload to a running lease, for deployments, jobs, services and functions.
//!
//! A [`Workload`] says what to rent. A [`LeaseKeeper`] orders it, and orders again when the providers were busy with
//! other orders. Several of its [`Rental`]s may run at once, and their direct orders then go to different providers.
//!
//! A rental has at most one order that is not void. Each order is saved before it is sent, so after a kill
//! [`Client::resume`] finds that one, and no second lease comes of it. [`Lease::extend`](crate::Lease::extend) pays for
//! more time. [`Order::end`](crate::Order::end) ends an order or its lease in any state, and [`Client::end_deployment`]
//! does so for a record, whose order a re-org may have given another number.
//!
//! An order is *void* if it has ended without a match.

mod race;
mod rental;
mod revived;

use alloy::primitives::U256;
use iono_error::Result;

pub use self::rental::Rental;
use crate::client::Client;
use crate::manifest::Manifest;
use crate::order::{Bookings, Deployed, OrderOptions};

/// How the provider of a lease is found.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
#[non_exhaustive]
pub enum Selection {
    /// All providers that the options admit may bid.
    #[default]
    Auction,
    /// The keeper chooses one of them by their published offers, and lowers the order's highest price to near that
    /// provider's listed one. It holds an auction if it knows no provider with room and a listed price.
    Direct,
}

/// What to rent.
#[derive(Clone)]
#[non_exhaustive]
pub struct Workload {
    /// What runs.
    pub manifest: Manifest,
    /// Price, duration, admitted providers and the time limit of each order. No further order is placed once that time
    /// has passed since the first.
    pub options: OrderOptions,
    /// The most that the lease may cost with its fees, in the token's smallest unit. An order without a bid costs
    /// nothing, so this also bounds all orders together.
    pub max_cost: U256,
    /// How the lease's provider is found.
    pub selection: Selection,
    /// Whether a provider that has the images ready gets the order directly, if the rent that this saves outweighs its
    /// price. This suits a lease that will not last much longer than it is ordered for.
    pub prefers_ready_images: bool,
}

impl Workload {
    /// A workload that is auctioned, and whose cost only its price and duration limit.
    pub fn new(manifest: Manifest, options: OrderOptions) -> Self {
        Self {
            manifest,
            options,
            max_cost: U256::MAX,
            selection: Selection::Auction,
            prefers_ready_images: false,
        }
    }

    /// Sets [`Workload::max_cost`].
    #[must_use]
    pub fn within(self, max_cost: U256) -> Self {
        Self { max_cost, ..self }
    }

    /// Sets [`Workload::selection`].
    #[must_use]
    pub fn selected_by(self, selection: Selection) -> Self {
        Self { selection, ..self }
    }

    /// Sets [`Workload::prefers_ready_images`].
    #[must_use]
    pub fn preferring_ready_images(self) -> Self {
        Self { prefers_ready_images: true, ..self }
    }
}

/// Rents leases. Its clones know of each other's direct orders.
#[derive(Debug, Clone)]
pub struct LeaseKeeper {
    client: Client,
    bookings: Bookings,
}

impl LeaseKeeper {
    /// A keeper that orders with this client.
    pub fn new(client: &Client) -> Self {
        Self { client: client.clone(), bookings: Bookings::default() }
    }

    /// A clone that orders with another client of the same market.
    #[must_use]
    pub fn with_client(&self, client: &Client) -> Self {
        Self { client: client.clone(), ..self.clone() }
    }

    /// Orders a lease, and waits until its workload is ready. After a failure the lease may go on and be billed, as
    /// after [`PendingOrder::wait`](crate::PendingOrder::wait).
    pub async fn rent(&self, workload: Workload) -> Result<Deployed> {
        self.rental(workload).run(|_| Ok(())).await
    }

    /// The steps of [`LeaseKeeper::rent`], for callers that keep their own record of orders. Nothing is sent yet.
    pub fn rental(&self, workload: Workload) -> Rental {
        Rental::new(self.clone(), workload)
    }

    /// Notes that a provider has let a direct order become void, so that the next ones go to others. A [`Rental`] does
    /// this by itself when it waits for the order.
    pub fn note_declined(&self, provider: u32) {
        self.bookings.note_declined(provider);
    }
}
