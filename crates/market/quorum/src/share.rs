//! The JSON form of a signature share. Its signature authenticates it, so it may be received from anyone.

use alloy_primitives::aliases::U40;
use alloy_primitives::{B256, Bytes, U256};
use iono_bls::{BlsError, Signature};
use iono_primitives::OrderId;
use serde::{Deserialize, Serialize};

/// One operator's signature over the root of a closing block and set.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct SignedShare {
    /// The operator's number in `OperatorRegistry`.
    pub operator: u32,
    /// Era of the set.
    pub set_era: u32,
    /// The block in which bidding closed.
    pub close_block: u64,
    /// Root of the Merkle tree of all results.
    pub root: B256,
    /// Signature of the root's digest in EIP-2537's encoding, 128 bytes.
    pub signature: Bytes,
    /// The results in the tree's order. Only sent on request, when the aggregator has computed another root.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub results: Vec<ShareResult>,
}

/// The winning bid of an order according to an operator.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ShareResult {
    /// Id of the order.
    pub order: OrderId,
    /// The bid's packed word.
    pub bid: U256,
}

impl SignedShare {
    /// Parses the signature.
    ///
    /// # Errors
    /// [`BlsError`] when it is no valid point.
    pub fn parse_signature(&self) -> Result<Signature, BlsError> {
        Signature::from_bytes(&self.signature)
    }

    /// The share as a parameter of `MatchTaskManager`.
    #[must_use]
    pub fn to_contract(&self) -> iono_bindings::Share {
        iono_bindings::Share {
            operator: self.operator,
            setEra: self.set_era,
            closeBlock: U40::saturating_from(self.close_block),
            root: self.root,
            signature: self.signature.clone(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn share() -> SignedShare {
        SignedShare {
            operator: 7,
            set_era: 3,
            close_block: 12,
            root: B256::repeat_byte(1),
            signature: Bytes::from(vec![2; 128]),
            results: vec![],
        }
    }

    #[test]
    fn a_share_without_results_is_short() {
        let text = serde_json::to_string(&share()).unwrap();
        assert!(text.len() < 450, "{} bytes", text.len());
        assert!(!text.contains("results"), "{text}");
        assert_eq!(serde_json::from_str::<SignedShare>(&text).unwrap(), share());
        let results = vec![ShareResult { order: OrderId(4), bid: U256::from(9) }];
        let long = SignedShare { results, ..share() };
        let text = serde_json::to_string(&long).unwrap();
        assert_eq!(serde_json::from_str::<SignedShare>(&text).unwrap(), long);
    }

    #[test]
    fn unknown_fields_and_invalid_signatures_are_refused() {
        let text = serde_json::to_string(&share()).unwrap();
        assert!(serde_json::from_str::<SignedShare>(&text.replace("setEra", "setTime")).is_err());
        assert!(share().parse_signature().is_err());
    }
}
