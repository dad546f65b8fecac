//! Reads orders and leases from the chain. Both words of one come from one call, and so from one block.

use alloy::providers::DynProvider;
use anyhow::Result;
use iono_bindings::{AddressBook, ILeaseBook, IOrderBook, LeaseWords, OrderWords};
use iono_primitives::{LeaseId, OrderId};

/// An order's terms and state.
///
/// # Errors
/// When the chain does not answer.
pub async fn order(chain: &DynProvider, book: &AddressBook, order: OrderId) -> Result<OrderWords> {
    let words = IOrderBook::new(book.order_book, chain).orderWords(order.into()).call().await?;
    Ok(OrderWords::read([words.word0, words.word1]))
}

/// A lease's terms and state.
///
/// # Errors
/// When the chain does not answer.
pub async fn lease(chain: &DynProvider, book: &AddressBook, lease: LeaseId) -> Result<LeaseWords> {
    let words = ILeaseBook::new(book.lease_book, chain).leaseWords(lease.into()).call().await?;
    Ok(LeaseWords::read([words.word0, words.word1]))
}
