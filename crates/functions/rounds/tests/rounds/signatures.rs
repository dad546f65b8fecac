//! Rounds with the signatures that the contracts check.

use std::sync::Arc;

use alloy::signers::local::PrivateKeySigner;
use alloy_primitives::{Address, B256, U256, keccak256, uint};
use iono_rounds::{
    Body, Domain, Ecdsa, Outcome, Packet, Round, Scheme as _, Setup, Signature, Signed, recover, sign,
};

use crate::group::{CALL, Group};
use crate::keys::{RULES, answer, commit_and_reveal, output};

const CURVE_ORDER: U256 = uint!(0xfffffffffffffffffffffffffffffffebaaedce6af48a03bbfd25e8cd0364141_U256);

fn setups(chain_id: u64, book: Address) -> Vec<Arc<Setup>> {
    let signer =
        |node: usize| PrivateKeySigner::from_bytes(&B256::repeat_byte(node as u8 + 1)).expect("a key");
    let domain = Domain::new(chain_id, book);
    let keys: Vec<_> = (0..4).map(|n| signer(n).address()).collect();
    let setup = |me| Setup {
        domain,
        keys: keys.clone(),
        me,
        scheme: Arc::new(Ecdsa(signer(me).into_credential())),
        rules: RULES,
        output: None,
    };
    (0..4).map(setup).map(Arc::new).collect()
}

fn accepts(setup: &Arc<Setup>, call: B256, packet: Packet) -> bool {
    let mut round = Round::new(setup.clone(), call);
    round.receive(packet);
    round.outcome().is_some() || round.committed().count() > 0
}

#[test]
fn a_node_signs_as_its_hot_key_does_and_derives_its_salts_from_that_key() {
    let private_key = B256::repeat_byte(1);
    let hot_key = PrivateKeySigner::from_bytes(&private_key).unwrap();
    let scheme = Ecdsa(hot_key.credential().clone());
    for digest in (0..8).map(B256::repeat_byte) {
        assert_eq!(scheme.sign(digest), sign(&hot_key, digest));
    }
    let label = keccak256("ionosphere/functions/salts");
    assert_eq!(scheme.secret(), keccak256([label.0, private_key.0].concat()));
}

#[test]
fn signatures_count_only_for_their_chain_contract_call_and_node() {
    let mut group = Group::of(setups(1, Address::ZERO)).computed(&[7; 4]);
    let outcome = group.end();
    let setup = &group.setups[0];
    let commit = group.signed(1, Body::Commit(group.commit(1).unwrap()));
    let reveal = group.signed(1, Body::Reveal(group.reveal(1).unwrap()));
    for packet in [Packet::Outcome(outcome.clone()), Packet::Message(commit.clone()), Packet::Message(reveal)]
    {
        assert!(accepts(setup, CALL, packet.clone()));
        assert!(!accepts(setup, B256::ZERO, packet.clone()));
        assert!(!accepts(&setups(2, Address::ZERO)[0], CALL, packet.clone()));
        assert!(!accepts(&setups(1, Address::repeat_byte(1))[0], CALL, packet));
    }
    assert!(!accepts(setup, CALL, Packet::Message(Signed { from: 2, ..commit })));
    assert!(!accepts(setup, CALL, Packet::Outcome(Outcome { output: output(8), ..outcome })));
}

/// A vote in such a form would make a report that the contract refuses.
#[test]
fn other_forms_of_a_signature_are_refused() {
    let setups = setups(1, Address::ZERO);
    let message = Signed::new(&setups[1], CALL, commit_and_reveal(&setups[1], answer(7)).0);
    let digest = message.body.digest(&setups[1].domain, CALL);
    assert_eq!(recover(digest, &message.signature), Some(setups[1].keys[1]));

    let mut high_s = message.signature;
    let mut low_v = message.signature;
    let s = CURVE_ORDER - U256::from_be_slice(&high_s.0[32..64]);
    high_s.0[32..64].copy_from_slice(&s.to_be_bytes::<32>());
    high_s.0[64] = 27 + 28 - high_s.0[64];
    low_v.0[64] -= 27;
    for signature in [high_s, low_v, Signature::ZERO] {
        assert_eq!(recover(digest, &signature), None);
        assert!(!accepts(&setups[0], CALL, Packet::Message(Signed { signature, ..message.clone() })));
    }
}
