//! The code of a key's account, by EIP-7702.
//!
//! A key can *delegate* its account to a contract, whose code then runs at the key's address. A user operation, and so
//! a paymaster, needs such code. This has nothing to do with delegating stake.

use alloy::eips::eip7702::{Authorization, SignedAuthorization};
use alloy::primitives::{Address, U256};
use alloy::providers::Provider as _;
use alloy::signers::SignerSync as _;
use alloy::signers::local::PrivateKeySigner;
use iono_bindings::account_abstraction::{ACCOUNT_CODE, delegate_in};
use iono_error::{ErrorContext as _, ErrorKind, Result};
use iono_reader::chain::Chain;

/// The code that runs when somebody calls a key's account.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Delegation {
    /// The account has no code.
    None,
    /// The account has the code that this client pins, with which a paymaster can pay its gas.
    Pinned,
    /// Another program has delegated the account to this contract.
    Other(Address),
}

impl Delegation {
    /// Reads an account's delegation from the chain. A contract has none.
    pub async fn of(chain: &Chain, account: Address) -> Result<Self> {
        let code = chain.rpc.get_code_at(account).await.or_fail(ErrorKind::Rpc, "cannot read the account")?;
        Ok(match delegate_in(&code) {
            None => Self::None,
            Some(ACCOUNT_CODE) => Self::Pinned,
            Some(other) => Self::Other(other),
        })
    }

    /// The contract that has the code.
    pub fn contract(self) -> Option<Address> {
        match self {
            Self::None => None,
            Self::Pinned => Some(ACCOUNT_CODE),
            Self::Other(contract) => Some(contract),
        }
    }

    /// Signs the change to this delegation. It is valid on one chain only, and while the account has this nonce.
    #[doc(hidden)]
    pub fn sign(self, key: &PrivateKeySigner, chain_id: u64, nonce: u64) -> Result<SignedAuthorization> {
        // The zero address removes an account's code.
        let address = self.contract().unwrap_or(Address::ZERO);
        let authorization = Authorization { chain_id: U256::from(chain_id), address, nonce };
        let signature = key.sign_hash_sync(&authorization.signature_hash());
        Ok(authorization.into_signed(signature.or_fail(ErrorKind::Failed, "cannot sign the delegation")?))
    }
}
