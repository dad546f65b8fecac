//! Setups with cheap signatures, and answers.

use std::sync::Arc;
use std::time::Duration;

use alloy_primitives::{Address, B256, Bytes, I256};
use iono_rounds::{Body, Commit, Domain, NodeResult, Prices, Reveal, Rules, Scheme, Setup, Signature};

pub(crate) const WAIT: Duration = Duration::from_millis(1_600);
pub(crate) const RULES: Rules = Rules {
    deviation: None,
    max_output: 64,
    prices: Prices { second: 1_000, request: 100, max_bill: 1_000_000 },
    run_time: Duration::from_millis(9_600),
    wait: WAIT,
};

/// A signature is the digest and the node's number. Tests sign only as the nodes that they play.
struct Cheap(u8);

impl Scheme for Cheap {
    fn sign(&self, digest: B256) -> Signature {
        let mut bytes = [self.0; 65];
        bytes[..32].copy_from_slice(&digest.0);
        Signature::new(bytes)
    }

    fn verify(&self, key: Address, digest: B256, signature: &Signature) -> bool {
        signature.0[..32] == digest.0 && signature.0[64] == key.0.0[0]
    }

    fn secret(&self) -> B256 {
        B256::repeat_byte(self.0)
    }
}

pub(crate) fn setups(nodes: usize, rules: Rules) -> Vec<Arc<Setup>> {
    let domain = Domain::new(1, Address::ZERO);
    let keys: Vec<_> = (1..=nodes as u8).map(Address::repeat_byte).collect();
    let setup = |me| Setup {
        domain,
        keys: keys.clone(),
        me,
        scheme: Arc::new(Cheap(me as u8 + 1)),
        rules,
        output: None,
    };
    (0..nodes).map(setup).map(Arc::new).collect()
}

pub(crate) fn output(value: i64) -> Bytes {
    I256::unchecked_from(value).to_be_bytes::<32>().into()
}

pub(crate) fn answer(value: i64) -> NodeResult {
    NodeResult { is_error: false, output: output(value), units: 10, requests: 0 }
}

/// A commit of this node and the reveal that opens it. Its list has only itself.
pub(crate) fn commit_and_reveal(setup: &Setup, answer: NodeResult) -> (Body, Reveal) {
    let app_salt = B256::repeat_byte(0xa1);
    let node_salt = B256::repeat_byte(0xa2);
    let commit = Commit::new(setup.keys[setup.me], app_salt, node_salt, &answer);
    let mut list = vec![B256::ZERO; setup.keys.len()];
    list[setup.me] = commit.entry();
    (Body::Commit(commit), Reveal { commitment: commit.commitment, app_salt, node_salt, answer, list })
}

/// Whether `FunctionJudge` would slash this key for the message.
pub(crate) fn is_proof(key: Address, body: &Body) -> bool {
    matches!(body, Body::Reveal(reveal) if reveal.commit(key).commitment != reveal.commitment)
}
