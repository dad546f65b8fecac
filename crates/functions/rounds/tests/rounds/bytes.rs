//! Gives bytes to a round as packets. The fuzz target uses this file too.

use std::sync::Arc;
use std::time::Duration;

use alloy_primitives::{Address, B256};
use iono_rounds::{Deviation, Domain, NodeResult, Packet, Prices, Round, Rules, Scheme, Setup, Signature};

/// Accepts every signature, so that changed packets get past that check.
struct Trusting;

impl Scheme for Trusting {
    fn sign(&self, _: B256) -> Signature {
        Signature::ZERO
    }

    fn verify(&self, _: Address, _: B256, _: &Signature) -> bool {
        true
    }

    fn secret(&self) -> B256 {
        B256::ZERO
    }
}

/// Gives the packets in these bytes to the first of four nodes, with and without a deviation. Returns how many of
/// the two rounds have ended.
pub(crate) fn feed(bytes: &[u8]) -> usize {
    let ends = |deviation: &Option<Deviation>| {
        let prices = Prices { second: u128::MAX, request: u128::MAX, max_bill: u128::MAX };
        let wait = Duration::from_secs(1);
        let rules = Rules { deviation: *deviation, max_output: 64, prices, run_time: wait, wait };
        let domain = Domain::new(1, Address::ZERO);
        let keys = (1..=4).map(Address::repeat_byte).collect();
        let setup = Setup { domain, keys, me: 0, scheme: Arc::new(Trusting), rules, output: None };
        let mut round = Round::new(Arc::new(setup), B256::ZERO);
        round.answer(NodeResult { is_error: false, output: vec![0; 32].into(), units: 1, requests: 1 });
        let mut rest = bytes;
        let mut now = Duration::ZERO;
        while let Ok((packet, after)) = postcard::take_from_bytes::<Packet>(rest) {
            round.receive(packet);
            round.advance(now);
            rest = after;
            now += wait / 4;
        }
        round.advance(now + wait * 100);
        round.outcome().is_some()
    };
    [None, Some(Deviation::Relative(100))].into_iter().filter(ends).count()
}
