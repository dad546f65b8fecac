//! A user operation of EntryPoint 0.8: its fields as bundlers take them, and the hash that its key signs.

use alloy::eips::eip7702::SignedAuthorization;
use alloy::primitives::{Address, B256, Bytes, U64, U128, U256};
use alloy::sol_types::{SolStruct as _, eip712_domain};
use iono_bindings::account_abstraction::ENTRY_POINT;
use serde::{Deserialize, Serialize, Serializer};

alloy::sol! {
    struct PackedUserOperation {
        address sender;
        uint256 nonce;
        bytes initCode;
        bytes callData;
        bytes32 accountGasLimits;
        uint256 preVerificationGas;
        bytes32 gasFees;
        bytes paymasterAndData;
    }
}

/// A bundler replaces an operation only by one that offers a tenth more. An eighth leaves room for rounding.
const REPLACEMENT_RAISE_DIVISOR: u128 = 8;
/// A bundler that drops every operation must not drive the fees up without end.
const MAX_REPLACEMENT_MULTIPLE: u128 = 2;

/// One call of an account, which a paymaster pays for.
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct UserOperation {
    pub(super) sender: Address,
    /// The EntryPoint counts these nonces apart from those of the account's transactions.
    pub(super) nonce: U64,
    pub(super) call_data: Bytes,
    #[serde(flatten)]
    pub(super) limits: GasLimits,
    #[serde(flatten)]
    pub(super) fees: Fees,
    pub(super) paymaster: Address,
    pub(super) paymaster_data: Bytes,
    /// Set until the account is delegated.
    #[serde(rename = "eip7702Auth", skip_serializing_if = "Option::is_none", serialize_with = "padded")]
    pub(super) authorization: Option<SignedAuthorization>,
    pub(super) signature: Bytes,
}

/// The gas that each phase of an operation may use.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct GasLimits {
    /// What the bundler gets for its own transaction, with a rollup's fee for data. It is always charged in full.
    pub(super) pre_verification_gas: U64,
    pub(super) verification_gas_limit: U64,
    pub(super) call_gas_limit: U64,
    pub(super) paymaster_verification_gas_limit: U64,
    /// Alchemy's bundler leaves it out of its estimates.
    #[serde(default)]
    pub(super) paymaster_post_op_gas_limit: U64,
}

/// The offer for a unit of gas, in wei.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Fees {
    pub(super) max_fee_per_gas: U128,
    pub(super) max_priority_fee_per_gas: U128,
}

impl UserOperation {
    /// The price of all the operation's gas limits, which its paymaster has to advance.
    pub(super) fn max_cost_wei(&self) -> U256 {
        self.limits.total() * U256::from(self.fees.max_fee_per_gas)
    }

    /// The hash by which the EntryPoint knows it. It leaves out the signature.
    pub(super) fn hash(&self, chain_id: u64) -> B256 {
        let limits = self.limits;
        let paymaster_limits =
            pack(limits.paymaster_verification_gas_limit.to(), limits.paymaster_post_op_gas_limit.to());
        let paymaster_parts = [self.paymaster.as_slice(), paymaster_limits.as_slice(), &self.paymaster_data];
        let packed = PackedUserOperation {
            sender: self.sender,
            nonce: self.nonce.to(),
            initCode: Bytes::new(),
            callData: self.call_data.clone(),
            accountGasLimits: pack(limits.verification_gas_limit.to(), limits.call_gas_limit.to()),
            preVerificationGas: limits.pre_verification_gas.to(),
            gasFees: pack(self.fees.max_priority_fee_per_gas.to(), self.fees.max_fee_per_gas.to()),
            paymasterAndData: paymaster_parts.concat().into(),
        };
        let domain = eip712_domain! {
            name: "ERC4337",
            version: "1",
            chain_id: chain_id,
            verifying_contract: ENTRY_POINT,
        };
        packed.eip712_signing_hash(&domain)
    }
}

impl GasLimits {
    fn total(self) -> U256 {
        let phases = [
            self.pre_verification_gas,
            self.verification_gas_limit,
            self.call_gas_limit,
            self.paymaster_verification_gas_limit,
            self.paymaster_post_op_gas_limit,
        ];
        phases.into_iter().map(U256::from).sum()
    }
}

impl Fees {
    /// These fees, raised so that a bundler takes them in place of an operation with the `earlier` ones.
    pub(super) fn replacing(self, earlier: Self) -> Self {
        let raise = |present: U128, earlier: U128| {
            let needed = earlier.saturating_add(earlier.div_ceil(U128::from(REPLACEMENT_RAISE_DIVISOR)));
            needed.clamp(present, present.saturating_mul(U128::from(MAX_REPLACEMENT_MULTIPLE)))
        };
        Self {
            max_fee_per_gas: raise(self.max_fee_per_gas, earlier.max_fee_per_gas),
            max_priority_fee_per_gas: raise(self.max_priority_fee_per_gas, earlier.max_priority_fee_per_gas),
        }
    }
}

fn pack(high: u128, low: u128) -> B256 {
    B256::from_slice(&[high.to_be_bytes(), low.to_be_bytes()].concat())
}

/// Alloy writes `r` and `s` as numbers. Bundlers read them as bytes, and so need the leading zeros.
#[expect(clippy::ref_option, reason = "serde passes a reference to the field")]
fn padded<S: Serializer>(authorization: &Option<SignedAuthorization>, to: S) -> Result<S::Ok, S::Error> {
    let fields = authorization.as_ref().map(|signed| {
        serde_json::json!({
            "chainId": signed.chain_id,
            "address": signed.address,
            "nonce": U64::from(signed.nonce),
            "yParity": U64::from(signed.y_parity()),
            "r": B256::from(signed.r()),
            "s": B256::from(signed.s()),
        })
    });
    fields.serialize(to)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn fees(max_fee: u64, tip: u64) -> Fees {
        Fees { max_fee_per_gas: U128::from(max_fee), max_priority_fee_per_gas: U128::from(tip) }
    }

    #[test]
    fn a_replacement_offers_more_but_never_over_twice_the_present_fees() {
        let present = fees(800, 8);
        for (earlier, expected) in [
            (fees(800, 8), fees(900, 9)),
            (fees(100, 1), fees(800, 8)),
            (fees(1_600, 1), fees(1_600, 8)),
            (fees(u64::MAX, u64::MAX), fees(1_600, 16)),
        ] {
            assert_eq!(present.replacing(earlier), expected, "{earlier:?}");
        }
    }
}
