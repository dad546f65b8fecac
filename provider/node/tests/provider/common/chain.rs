//! Reads leases from the chain: their words, their close reason, and how often an event was emitted.

use std::time::Duration;

use alloy::primitives::{Address, B256, U256};
use alloy::providers::Provider as _;
use alloy::rpc::types::Filter;
use alloy::sol_types::SolEvent;
use iono_bindings::{ILeaseBook, IOrderBook, LeaseWords};
use iono_primitives::{CloseReason, LeaseId};
use iono_testkit::eventually;

use super::Market;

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
        let confirmed = eventually("a confirmation", Duration::from_secs(30), confirmations).await;
        assert_eq!(confirmed.ok(), Some(1), "confirmations of {lease}");
    }

    /// How often an event of a lease, an order or a provider was emitted.
    pub(crate) async fn count<E: SolEvent>(&self, contract: Address, id: impl Into<U256>) -> usize {
        let filter = Filter::new()
            .address(contract)
            .event_signature(E::SIGNATURE_HASH)
            .topic1(B256::from(id.into()))
            .from_block(0);
        self.devnet.anvil.provider().get_logs(&filter).await.unwrap().len()
    }

    /// Amounts of all cash-outs.
    pub(crate) async fn cash_outs(&self) -> Vec<U256> {
        let filter = Filter::new()
            .address(self.devnet.book.escrow)
            .event_signature(iono_bindings::IEscrow::CashedOut::SIGNATURE_HASH)
            .topic1(B256::from(U256::from(self.me.0)))
            .from_block(0);
        let logs = self.devnet.anvil.provider().get_logs(&filter).await.unwrap();
        let amount = |log| iono_bindings::IEscrow::CashedOut::decode_log(log).unwrap().data.amount;
        logs.iter().map(|log| amount(&log.inner)).collect()
    }
}
