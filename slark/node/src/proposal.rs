//! How an operator proposes a slot's report to the others, before version 3 of the rules of challenges. After a slot
//! the operators take *turns* as its *submitter*, which collects the ballots and asks for signatures.
//!
//! The proposal has all ballots, so that each operator can count them itself. An operator signs only one report in a
//! turn, so the submitter signs its proposal, and nobody else can use up those signatures.

use alloy::primitives::{B256, Bytes, keccak256};
use iono_bls::{PublicKey, SecretKey, Signature};
use iono_challenge::{Ballot, Domain};
use serde::{Deserialize, Serialize};

/// Body of `POST /v1/reports`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub(crate) struct Proposal {
    pub(crate) slot: u64,
    /// Seed of the slot's first block.
    pub(crate) seed: B256,
    /// Number of the submitter's turn.
    pub(crate) turn: u64,
    pub(crate) ballots: Vec<Ballot>,
    /// BLS signature of the submitter in EIP-2537's encoding, 128 bytes.
    pub(crate) signature: Bytes,
}

/// Answer to a [`Proposal`], and to the summary of an era.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub(crate) struct ReportShare {
    /// The operator's BLS signature of the digest in EIP-2537's encoding, 128 bytes.
    pub(crate) signature: Bytes,
}

impl Proposal {
    pub(crate) fn signed(
        (slot, seed, turn): (u64, B256, u64),
        ballots: Vec<Ballot>,
        domain: &Domain,
        key: &SecretKey,
    ) -> Self {
        let mut proposal = Self { slot, seed, turn, ballots, signature: Bytes::new() };
        proposal.signature = key.sign(proposal.digest(domain).as_slice()).to_bytes().into();
        proposal
    }

    /// Whether the operator with this key proposes it.
    pub(crate) fn is_signed_by(&self, domain: &Domain, key: &PublicKey) -> bool {
        Signature::from_bytes(&self.signature)
            .is_ok_and(|signature| signature.verify(self.digest(domain).as_slice(), key))
    }

    /// The digest that the submitter signs. It identifies the ballots by their signatures.
    fn digest(&self, domain: &Domain) -> B256 {
        let ballots = self.ballots.iter().flat_map(|ballot| ballot.signature.iter().copied());
        let ballots = keccak256(ballots.collect::<Vec<u8>>());
        let label = b"Ionosphere Slark proposal";
        let numbers = [domain.chain_id, self.slot, self.turn].map(u64::to_be_bytes);
        let parts: [&[u8]; 5] = [
            label,
            domain.manager.as_slice(),
            numbers.as_flattened(),
            self.seed.as_slice(),
            ballots.as_slice(),
        ];
        keccak256(parts.concat())
    }
}

#[cfg(test)]
mod tests {
    use alloy::primitives::Address;

    use super::*;

    #[test]
    fn the_signature_covers_slot_seed_turn_and_ballots() {
        let domain = Domain { chain_id: 1, manager: Address::repeat_byte(1) };
        let key = SecretKey::derive(&[1; 32]);
        let signature = Bytes::from(vec![1; 128]);
        let ballot =
            Ballot { slot: 5, seed: B256::ZERO, operator: 1, secret: None, entries: vec![], signature };
        let proposal = Proposal::signed((5, B256::ZERO, 2), vec![ballot.clone()], &domain, &key);
        let is_valid = |proposal: &Proposal| proposal.is_signed_by(&domain, &key.public_key());
        assert!(is_valid(&proposal));
        assert!(!proposal.is_signed_by(&domain, &SecretKey::derive(&[2; 32]).public_key()));
        let changes: [fn(&mut Proposal); 4] = [
            |proposal| proposal.slot += 1,
            |proposal| proposal.turn += 1,
            |proposal| proposal.seed = B256::repeat_byte(1),
            |proposal| drop(proposal.ballots.pop()),
        ];
        for change in changes {
            let mut changed = proposal.clone();
            change(&mut changed);
            assert!(!is_valid(&changed), "{changed:?}");
        }
    }
}
