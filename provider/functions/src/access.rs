//! Finds out who has sent a private request. Only the function's owner and the other nodes may send one.
//!
//! A *token* is the sender's signature of a digest that names this version and this provider, so it is of no use at any
//! other node.

use std::collections::VecDeque;
use std::sync::Arc;

use alloy::primitives::Address;
use iono_rounds::{Signature, recover};
use parking_lot::Mutex;

use crate::version::Version;

/// The number of checked tokens that are kept. Every packet comes with a token, and checking a signature is slow.
const KEPT_TOKENS: usize = 64;

pub(crate) struct Access {
    version: Arc<Version>,
    /// The tokens whose signatures were checked, newest first.
    checked: Mutex<VecDeque<CheckedToken>>,
}

struct CheckedToken {
    token: Signature,
    sender: Address,
}

impl Access {
    pub(crate) fn new(version: Arc<Version>) -> Self {
        Self { version, checked: Mutex::default() }
    }

    /// The key that has signed this token, if it is the owner's or a peer's.
    pub(crate) fn sender_of(&self, token: Signature) -> Option<Address> {
        if let Some(known) = self.checked.lock().iter().find(|known| known.token == token) {
            return Some(known.sender);
        }
        let state = self.version.state();
        let sender = recover(self.version.access_digest(), &token)?;
        if sender != state.info.owner && state.peers.with_key(sender).is_none() {
            return None;
        }
        let mut checked = self.checked.lock();
        checked.push_front(CheckedToken { token, sender });
        checked.truncate(KEPT_TOKENS);
        Some(sender)
    }
}
