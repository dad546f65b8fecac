//! The logs that a host reads: new orders, and what happens to its own leases, but not the routine of all other providers.

use alloy::primitives::{Address, B256, U256};
use alloy::rpc::types::Filter;
use alloy::sol_types::SolEvent as _;
use iono_bindings::AddressBook;
use iono_bindings::IEscrow::WalletTransferred;
use iono_bindings::IFizzRegistry::IFizzRegistryEvents;
use iono_bindings::ILeaseAccess::ILeaseAccessEvents;
use iono_bindings::ILeaseBook::{ILeaseBookEvents, LeaseConfirmed, LeaseSettled};
use iono_bindings::IOrderBook::IOrderBookEvents;
use iono_bindings::IPaymentTokens::IPaymentTokensEvents;
use iono_bindings::IPriceFeeds::IPriceFeedsEvents;
use iono_bindings::IProviderRegistry::IProviderRegistryEvents;
use iono_bindings::IStakingManager::StakeSlashed;
use iono_chain::LogSelection;
use iono_primitives::ProviderId;

/// The events that name the provider in their second indexed field, so that an endpoint can select those of this
/// provider.
const OWN_EVENTS: [B256; 2] = [LeaseConfirmed::SIGNATURE_HASH, LeaseSettled::SIGNATURE_HASH];

/// The logs for a host of this provider. `light_nodes` is the registry of light nodes, if the host needs its events.
#[must_use]
pub fn followed_logs(book: &AddressBook, provider: ProviderId, light_nodes: Option<Address>) -> LogSelection {
    // A store is bound to the first contract, so that one must be the same in every release.
    let mut contracts = vec![
        book.order_book,
        book.lease_book,
        book.provider_registry,
        book.payment_tokens,
        book.escrow,
        book.lease_access,
        book.staking_manager,
    ];
    contracts.extend(light_nodes);
    let own = Filter::new()
        .address(book.lease_book)
        .event_signature(OWN_EVENTS.to_vec())
        .topic2(U256::from(provider.0));
    LogSelection::all_of(contracts).only(common_events()).and_own(own)
}

/// The signatures of all events that [`super::events::read`] may need, whomever they concern.
fn common_events() -> Vec<B256> {
    let interfaces = [
        IOrderBookEvents::SELECTORS,
        ILeaseBookEvents::SELECTORS,
        IProviderRegistryEvents::SELECTORS,
        IPaymentTokensEvents::SELECTORS,
        IPriceFeedsEvents::SELECTORS,
        ILeaseAccessEvents::SELECTORS,
        IFizzRegistryEvents::SELECTORS,
    ];
    let mut events: Vec<B256> = interfaces.concat().into_iter().map(B256::from).collect();
    events.retain(|event| !OWN_EVENTS.contains(event));
    // Deposits and cash-outs change nothing for a host.
    events.push(WalletTransferred::SIGNATURE_HASH);
    // The report of earnings needs this provider's slashes. Those of all providers are read: they are rare, and the
    // event does not name the provider in the topic by which `OWN_EVENTS` are selected.
    events.push(StakeSlashed::SIGNATURE_HASH);
    events
}
