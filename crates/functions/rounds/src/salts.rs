//! Steps 1 and 2. A contract cannot keep a secret, so a leader among the nodes hands out the application's salts. The
//! call's id decides the order of leaders. A node takes its salt from any of them, so none can hold up a round.

use std::time::Duration;

use alloy::primitives::{B256, keccak256};

use crate::message::Salt;
use crate::nodes::NodeSet;
use crate::rules::Setup;
use crate::signing::{hash, word};

/// When this node leads: after half a wait for each earlier leader that is not known to fail.
pub(crate) fn turn(setup: &Setup, call: B256, has_failed: impl Fn(usize) -> bool) -> Duration {
    let nodes = setup.keys.len();
    let order = (0..nodes).map(|place| (usize::from(call[0]) + place) % nodes);
    let earlier: NodeSet =
        order.take_while(|node| *node != setup.me).filter(|node| !has_failed(*node)).collect();
    setup.rules.wait / 2 * earlier.0.count_ones()
}

/// This leader's salt for each node.
pub(crate) fn for_nodes(setup: &Setup, call: B256) -> Vec<Salt> {
    let secret = setup.scheme.secret();
    let salts: Vec<B256> =
        (0..setup.keys.len()).map(|node| hash(&[secret, call, word(node as u64)])).collect();
    let hashes: Vec<B256> = salts.iter().map(keccak256).collect();
    salts.into_iter().enumerate().map(|(to, salt)| Salt { hashes: hashes.clone(), to, salt }).collect()
}

/// This node's own salt.
pub(crate) fn own(setup: &Setup, call: B256) -> B256 {
    hash(&[setup.scheme.secret(), call])
}
