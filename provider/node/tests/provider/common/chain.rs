//! Reads leases from the chain: their words, their close reason, and how often an event was emitted.

use alloy::primitives::{Address, U256};
use alloy::sol_types::SolEvent;
use iono_bindings::IEscrow::CashedOut;
use iono_bindings::{ILeaseBook, IOrderBook, LeaseWords};
use iono_primitives::{CloseReason, LeaseId};
use iono_testkit::{events, eventually};

use super::{Market, TEST_TIMEOUT};

impl Market {
    pub(crate) async fn words(&self, lease: LeaseId) -> LeaseWords {
        self.devnet.lease(lease).await.unwrap()
    }

    pub(crate) async fn reason(&self, lease: LeaseId) -> Option<CloseReason> {
        self.words(lease).await.close_reason()
    }

    /// Asserts that there are one bid and one confirmation.
    pub(crate) async fn assert_once(&self, lease: LeaseId) {
        let book = &self.devnet.book;
        assert_eq!(self.count::<IOrderBook::BidPlaced>(book.order_book, lease).await, 1, "bids of {lease}");
        // Anvil shows the state of a block before its logs.
        let confirmations = async || {
            Some(self.count::<ILeaseBook::LeaseConfirmed>(book.lease_book, lease).await).filter(|n| *n != 0)
        };
        let confirmed = eventually("a confirmation", TEST_TIMEOUT, confirmations).await;
        assert_eq!(confirmed.ok(), Some(1), "confirmations of {lease}");
    }

    /// How often an event of a lease, an order or a provider was emitted.
    pub(crate) async fn count<E: SolEvent>(&self, contract: Address, id: impl Into<U256>) -> usize {
        events::count::<E>(self.devnet.anvil.provider(), contract, id.into()).await.unwrap()
    }

    /// Amounts of all cash-outs.
    pub(crate) async fn cash_outs(&self) -> Vec<U256> {
        let all = events::all::<CashedOut>(self.devnet.anvil.provider(), self.devnet.book.escrow).await;
        let own = all.unwrap().into_iter().filter(|mined| mined.event.payee == U256::from(self.me.0));
        own.map(|mined| mined.event.amount).collect()
    }
}
