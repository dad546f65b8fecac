//! What operators sign; must match `contracts/src/interfaces/IMeasurements.sol`.

use alloy_primitives::{Address, B256, Bytes, U256};
use alloy_sol_types::{SolStruct, eip712_domain};

use crate::Report;

#[allow(missing_docs, unreachable_pub)]
mod typed {
    alloy_sol_types::sol! {
        struct SlotMeasurements { uint256 slot; bytes gpus; bytes responses; }
        struct Ballot { uint256 slot; bytes32 seed; uint256 operator; bytes gpus; bytes responses; }
    }
}

/// The EIP-712 domain of signatures: one `Measurements` on one chain.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Domain {
    /// EIP-155 chain id.
    pub chain_id: u64,
    /// The address of `Measurements`.
    pub contract: Address,
}

impl Domain {
    /// The digest that a quorum signs for a slot's report.
    #[must_use]
    pub fn report_digest(&self, slot: u64, report: &Report) -> B256 {
        let (gpus, responses) = report.pack();
        self.digest(&typed::SlotMeasurements { slot: U256::from(slot), gpus, responses })
    }

    /// The digest that an operator signs for its ballot.
    pub(crate) fn ballot_digest(
        &self,
        (slot, seed): (u64, B256),
        operator: u32,
        gpus: Bytes,
        responses: Bytes,
    ) -> B256 {
        self.digest(&typed::Ballot {
            slot: U256::from(slot),
            seed,
            operator: U256::from(operator),
            gpus,
            responses,
        })
    }

    fn digest(&self, message: &impl SolStruct) -> B256 {
        message.eip712_signing_hash(&eip712_domain! {
            name: "Ionosphere Measurements",
            version: "1",
            chain_id: self.chain_id,
            verifying_contract: self.contract,
        })
    }
}
