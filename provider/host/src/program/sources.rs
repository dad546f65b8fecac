//! Opens what a command or a starting daemon reads: the chain, and the orders and leases in the store.

use anyhow::Result;
use iono_chain::Rpc;
use iono_database::{SharedStore, StoreError};
use iono_telemetry::Health;

use crate::config::Config;
use crate::market::host_id::HostId;
use crate::market::reader::ChainReader;
use crate::market::state::MarketState;

/// Reads the chain for a command, without any key.
///
/// # Errors
/// When the address book or the RPC's settings are wrong.
pub fn chain(config: &Config) -> Result<ChainReader> {
    let book = config.chain.address_book()?;
    let rpc = Rpc::for_command(&config.chain, book.chain_id, Health::default().check("rpc"))?;
    Ok(ChainReader::new(&rpc, book))
}

/// The stored orders and leases.
///
/// # Errors
/// The store's errors.
pub async fn market(store: &SharedStore, host_id: HostId) -> Result<MarketState, StoreError> {
    let [orders, leases] = MarketState::namespaces();
    MarketState::restore(host_id, &store.documents(orders).await?, &store.documents(leases).await?)
}

/// The stored leases, without the orders.
///
/// # Errors
/// The store's errors.
pub async fn leases(store: &SharedStore, host_id: HostId) -> Result<MarketState, StoreError> {
    let [_, leases] = MarketState::namespaces();
    MarketState::restore(host_id, &[], &store.documents(leases).await?)
}
