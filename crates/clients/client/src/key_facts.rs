//! What a client keeps about spending keys between its operations.

use std::collections::BTreeMap;

use alloy::primitives::{Address, B256};
use iono_reader::token::Token;
use parking_lot::Mutex;

/// What never changes about a spending key.
#[derive(Debug, Clone)]
pub(crate) struct KeyFacts {
    pub(crate) contract: Address,
    pub(crate) owner: Address,
    pub(crate) name: String,
    pub(crate) wallet: u64,
    pub(crate) token: Token,
}

/// The keys that a client has read, by wallet.
pub(crate) type KnownKeys = Mutex<BTreeMap<u64, KeyFacts>>;

/// The group of a spending key in which a client lists its orders, such as the replicas of a service. Only one program
/// may order in a group: the key refuses the orders unless `controller` is the id that has claimed it last.
#[derive(Debug, Clone, Copy)]
pub(crate) struct GroupClaim {
    pub(crate) wallet: u64,
    pub(crate) group: B256,
    pub(crate) controller: B256,
}
