//! The terms of a lease: the spec of its order or of the last update. The chain stores only their hash; the
//! content is in the events.

use std::ops::RangeInclusive;

use alloy::primitives::{B256, Log, U256};
use alloy::rpc::types::{Filter, Log as RpcLog};
use alloy::sol_types::SolEventInterface as _;
use iono_bindings::ILeaseBook::ILeaseBookEvents;
use iono_bindings::IOrderBook::IOrderBookEvents;
use iono_bindings::{AddressBook, OrderWords};
use iono_chain::LogReader;
use iono_primitives::LeaseId;

use super::ReadError;
use crate::order::LeaseSpec;

/// Maximum number of blocks between an order's creation and the end of bidding.
pub(crate) const MAX_BID_BLOCKS: u64 = 256;

/// A version of a lease's terms.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LeaseTerms {
    /// Number of changes of spec or manifest so far.
    pub version: u16,
    /// The resources.
    pub spec: LeaseSpec,
    /// keccak256(salt ‖ canonical manifest).
    pub manifest_hash: B256,
}

impl LeaseTerms {
    /// The terms of the order.
    #[must_use]
    pub fn from_order(spec: &LeaseSpec) -> Self {
        Self { version: 0, manifest_hash: spec.manifest_hash, spec: spec.clone() }
    }
}

/// A change of terms in one event.
enum TermsEvent {
    Spec(Box<LeaseSpec>),
    Manifest(B256),
}

/// What the chain's state says about the blocks in which a lease's terms changed.
#[derive(Debug, Clone, Copy)]
pub(super) enum TermsChanges {
    /// The blocks of the latest change of each kind; 0 if there was none.
    Latest { spec: u64, manifest: u64 },
    /// Markets of early releases do not record them, so any block up to this one may have a change.
    AnyUntil(u64),
}

impl TermsChanges {
    pub(super) const NONE: Self = Self::Latest { spec: 0, manifest: 0 };

    /// The blocks that have the events of the present terms, the newest first. `ordered` are those in which the order
    /// may have been created.
    #[expect(clippy::single_range_in_vec_init, reason = "the elements are ranges")]
    fn blocks(self, ordered: RangeInclusive<u64>) -> Vec<RangeInclusive<u64>> {
        match self {
            Self::AnyUntil(head) => vec![*ordered.start()..=head],
            Self::Latest { spec, manifest } => {
                let of_manifest = (manifest > spec).then_some(manifest..=manifest);
                let of_spec = if spec == 0 { ordered } else { spec..=spec };
                of_manifest.into_iter().chain([of_spec]).collect()
            }
        }
    }
}

/// Finds a lease's present terms, which have this version, in the logs.
pub(super) async fn find(
    logs: &LogReader,
    address_book: &AddressBook,
    lease: LeaseId,
    order: &OrderWords,
    version: u16,
    changes: TermsChanges,
) -> Result<LeaseTerms, ReadError> {
    let first = order.close_block.saturating_sub(MAX_BID_BLOCKS).max(address_book.start_block);
    let filter = Filter::new()
        .address(vec![address_book.order_book, address_book.lease_book])
        .topic1(B256::from(U256::from(lease.0)));
    let mut newest = NewestEvents::default();
    for blocks in changes.blocks(first..=order.close_block) {
        let has_spec = |logs: &[RpcLog]| newest.add_older(logs, address_book);
        logs.search_back(&filter, *blocks.start(), *blocks.end(), has_spec).await?;
    }
    let spec = newest.spec.ok_or(ReadError::NoOrder(lease))?;
    Ok(LeaseTerms { version, manifest_hash: newest.manifest_hash.unwrap_or(spec.manifest_hash), spec })
}

/// What a search backwards has found so far.
#[derive(Default)]
struct NewestEvents {
    spec: Option<LeaseSpec>,
    /// A change of the manifest that is newer than the spec.
    manifest_hash: Option<B256>,
}

impl NewestEvents {
    /// Adds logs that are older than all before. Returns whether the spec is found, which ends the search.
    fn add_older(&mut self, logs: &[RpcLog], address_book: &AddressBook) -> bool {
        for event in logs.iter().rev().filter_map(|log| read(&log.inner, address_book)) {
            match event {
                TermsEvent::Manifest(hash) => _ = self.manifest_hash.get_or_insert(hash),
                TermsEvent::Spec(spec) => {
                    self.spec = Some(*spec);
                    return true;
                }
            }
        }
        false
    }
}

fn read(log: &Log, address_book: &AddressBook) -> Option<TermsEvent> {
    let spec = if log.address == address_book.order_book {
        match IOrderBookEvents::decode_log(log).ok()?.data {
            IOrderBookEvents::OrderCreated(event) => event.spec,
            _ => return None,
        }
    } else {
        match ILeaseBookEvents::decode_log(log).ok()?.data {
            ILeaseBookEvents::LeaseUpdated(event) => event.spec,
            ILeaseBookEvents::ManifestChanged(event) => {
                return Some(TermsEvent::Manifest(event.manifestHash));
            }
            _ => return None,
        }
    };
    LeaseSpec::read(&spec).ok().map(|spec| TermsEvent::Spec(Box::new(spec)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[expect(clippy::single_range_in_vec_init, reason = "the elements are ranges")]
    fn only_the_blocks_of_the_latest_changes_are_searched() {
        let latest = |spec, manifest| TermsChanges::Latest { spec, manifest };
        let cases = [
            ("unchanged", TermsChanges::NONE, vec![10..=30]),
            ("a new manifest", latest(0, 900), vec![900..=900, 10..=30]),
            ("a new spec, then a new manifest", latest(500, 900), vec![900..=900, 500..=500]),
            ("a new manifest, then a new spec", latest(900, 500), vec![900..=900]),
            ("both in one block", latest(900, 900), vec![900..=900]),
            ("an early market", TermsChanges::AnyUntil(1_000), vec![10..=1_000]),
        ];
        for (name, changes, blocks) in cases {
            assert_eq!(changes.blocks(10..=30), blocks, "{name}");
        }
    }
}
