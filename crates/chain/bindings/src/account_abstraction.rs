//! The contracts through which a key without ether sends: ERC-4337's EntryPoint, the code to which EIP-7702 delegates
//! the account, and the paymasters. Only the sponsor is a contract of this project.
//!
//! The key signs a user operation in place of a transaction. A bundler puts several operations into one transaction to
//! the EntryPoint, which runs them. A paymaster pays their gas: a token paymaster charges the key in a token, and the
//! sponsor, which is for testnets, charges nothing.

use alloy::primitives::{Address, B256, Bytes, address};
use alloy::rpc::types::Log;
use alloy::sol_types::SolEvent;
use serde::{Deserialize, Serialize};

pub use self::interfaces::*;

/// Version 0.8 of the EntryPoint. CREATE2 gives it this address on every chain, so the address proves its code.
pub const ENTRY_POINT: Address = address!("0x4337084D9E255Ff0702461CF8895CE9E3b5Ff108");
/// `Simple7702Account` of the same release, also at an address that proves its code. It has no storage and no owner, and
/// obeys only the account's own key. An address book cannot name other code.
pub const ACCOUNT_CODE: Address = address!("0xe6Cae83BdE06E4c305530e199D7217f42808555B");
/// EIP-7702 gives a delegated account these bytes and the delegate's address as its code.
const DELEGATION_PREFIX: [u8; 3] = [0xef, 0x01, 0x00];

/// Who pays the gas of a market's keys that have no ether.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Paymaster {
    /// The paymaster's contract.
    pub address: Address,
    /// The token that an [`ITokenPaymaster`] takes for gas. `None` for an [`ISponsor`], which takes nothing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub token: Option<Address>,
    /// URLs of bundlers, in the order in which they are tried.
    #[serde(default)]
    pub bundlers: Vec<String>,
    /// The most that a key pays the paymaster in advance for one operation, in whole tokens. This cap holds even if the
    /// RPC or the paymaster lies about prices, on which all other limits depend.
    #[serde(default = "default_max_charge")]
    pub max_charge: u32,
}

impl Paymaster {
    /// The default of a paymaster's `max_charge`, in whole tokens. It is enough for an order at 5 gwei, with ether at
    /// 3,000 dollars.
    pub const DEFAULT_MAX_CHARGE: u32 = 50;
}

fn default_max_charge() -> u32 {
    Paymaster::DEFAULT_MAX_CHARGE
}

#[allow(missing_docs, unreachable_pub, clippy::all)]
mod interfaces {
    alloy::sol! {
        #![sol(all_derives)]

        #[sol(rpc)]
        interface IEntryPoint {
            event BeforeExecution();
            event UserOperationEvent(
                bytes32 indexed userOpHash, address indexed sender, address indexed paymaster, uint256 nonce, bool success,
                uint256 actualGasCost, uint256 actualGasUsed
            );
            event UserOperationRevertReason(
                bytes32 indexed userOpHash, address indexed sender, uint256 nonce, bytes revertReason
            );

            function getNonce(address sender, uint192 key) external view returns (uint256);
            function incrementNonce(uint192 key) external;
            function balanceOf(address account) external view returns (uint256);
            function depositTo(address account) external payable;
        }

        /// The functions of `Simple7702Account`.
        interface IDelegatedAccount {
            struct Call {
                address target;
                uint256 value;
                bytes data;
            }

            error ExecuteError(uint256 index, bytes error);

            function execute(address target, uint256 value, bytes data) external;
            function executeBatch(Call[] calls) external;
        }

        /// A paymaster with the interface of Circle's. Its data is a zero byte, the token, an amount and the signature of
        /// a permit without a deadline. It is empty if the allowance is enough.
        #[sol(rpc)]
        interface ITokenPaymaster {
            event UserOperationSponsored(
                address indexed token, address indexed sender, bytes32 userOpHash, uint256 nativeTokenPrice,
                uint256 actualTokenNeeded, uint256 feeTokenAmount
            );

            function token() external view returns (address);
            /// The price of one ether in the token's smallest unit.
            function fetchPrice() external view returns (uint256);
            /// The surcharge in basis points.
            function feeSpread() external view returns (uint32);
            /// The gas that is charged for the refund after an operation.
            function additionalGasCharge() external view returns (uint32);
        }

        /// A testnet's paymaster. Its data is the number of the present day since 1970, in four bytes.
        #[sol(rpc)]
        interface ISponsor {
            /// The wei that the account's operations may still cost on that day.
            function leftFor(address account, uint32 day) external view returns (uint256);
        }
    }
}

/// The contract to which an account with this code is delegated. `None` for a plain key, and for a contract.
#[must_use]
pub fn delegate_in(code: &Bytes) -> Option<Address> {
    Address::try_from(code.strip_prefix(&DELEGATION_PREFIX)?).ok()
}

/// One user operation of a bundle, as the bundle's logs show it.
#[derive(Debug, Clone)]
pub struct BundledOperation<'a> {
    /// The event in which the EntryPoint has recorded the operation's outcome.
    pub outcome: IEntryPoint::UserOperationEvent,
    /// The logs of the operation's call, and of its paymaster's refund.
    pub logs: &'a [Log],
}

impl<'a> BundledOperation<'a> {
    /// All operations in the logs of one transaction. The EntryPoint logs `BeforeExecution` when it has validated them,
    /// and ends each with a `UserOperationEvent`. So what is between two of these logs belongs to one operation.
    #[must_use]
    pub fn all_in(logs: &'a [Log]) -> Vec<Self> {
        let mut operations = Vec::new();
        let mut first = 0;
        for (position, log) in logs.iter().enumerate() {
            if logged_by::<IEntryPoint::BeforeExecution>(ENTRY_POINT, log).is_some() {
                first = position + 1;
            } else if let Some(outcome) = logged_by(ENTRY_POINT, log) {
                operations.push(Self { outcome, logs: &logs[first..position] });
                first = position + 1;
            }
        }
        operations
    }

    /// The operation with this hash.
    #[must_use]
    pub fn find(logs: &'a [Log], hash: B256) -> Option<Self> {
        Self::all_in(logs).into_iter().find(|operation| operation.outcome.userOpHash == hash)
    }

    /// What the operation's paymaster has charged; `None` if the paymaster is a sponsor.
    #[must_use]
    pub fn charge(&self) -> Option<ITokenPaymaster::UserOperationSponsored> {
        self.logs.iter().rev().find_map(|log| logged_by(self.outcome.paymaster, log))
    }

    /// The data with which the operation's call has reverted.
    #[must_use]
    pub fn revert_data(&self) -> Option<Bytes> {
        let reason = |log| logged_by::<IEntryPoint::UserOperationRevertReason>(ENTRY_POINT, log);
        self.logs.iter().find_map(reason).map(|event| event.revertReason)
    }
}

fn logged_by<E: SolEvent>(contract: Address, log: &Log) -> Option<E> {
    if log.address() != contract {
        return None;
    }
    E::decode_log_data(log.data()).ok()
}
