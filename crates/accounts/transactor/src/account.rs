//! What signs for an account: a key on this machine, or the wallet in a browser.

use std::sync::Arc;

use alloy::primitives::{Address, B256, Bytes, Signature};
use alloy::rpc::types::TransactionRequest;
use alloy::signers::local::PrivateKeySigner;
use alloy_dyn_abi::TypedData;
use async_trait::async_trait;
use iono_error::Result;
use iono_reader::chain::Chain;

use crate::step::Step;

/// A transaction that may be in a block soon.
#[derive(Debug, Clone)]
pub struct SentTransaction {
    /// The transaction's hash.
    pub hash: B256,
    /// The account's nonce that the transaction uses.
    pub nonce: u64,
    /// The signed form, to send it again if the nodes lose it. `None` if only the account's wallet has it, which may
    /// also replace it by one with higher fees.
    pub raw: Option<Vec<u8>>,
}

/// The nonce with which a step was sent. The chain counts those of transactions, and the EntryPoint those of operations.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Nonce {
    /// The nonce of a transaction.
    Transaction(u64),
    /// The nonce of a user operation.
    Operation(u64),
}

/// Whether a step has left this machine, which tells its sender whether it can happen despite a failure.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Submission {
    /// No node or bundler is known to have got the step.
    #[default]
    Unsent,
    /// The step was last sent with this nonce, and may have happened.
    Sent(Nonce),
    /// The step was sent as a user operation, and another one has used its nonce. Only a re-org can still make it happen.
    Superseded,
}

impl Submission {
    /// The nonce with which the step may have happened.
    pub fn nonce(self) -> Option<Nonce> {
        match self {
            Self::Sent(nonce) => Some(nonce),
            Self::Unsent | Self::Superseded => None,
        }
    }
}

/// Signs and sends for one account.
#[async_trait]
pub trait Account: Send + Sync {
    /// The account's address.
    fn address(&self) -> Address;

    /// Whether the account can sign a permit of a token. If not, it approves with a transaction.
    fn signs_permits(&self) -> bool {
        true
    }

    /// Whether the account signs without asking a person. Only then do other processes wait for its transactions.
    fn signs_unattended(&self) -> bool {
        false
    }

    /// The account's key, if it is on this machine. Only then can a [paymaster](crate::paymaster) pay the account's gas,
    /// since wallets sign no delegation for others.
    fn local_key(&self) -> Option<&PrivateKeySigner> {
        None
    }

    /// The highest tip for a unit of gas that the account signs for, in wei.
    fn max_tip_wei(&self) -> u128 {
        u128::MAX
    }

    /// Signs EIP-712 data. `purpose` tells the owner what the signature allows.
    async fn sign(&self, purpose: &str, data: &TypedData) -> Result<Bytes>;

    /// Sends the transaction of a step.
    async fn send(&self, chain: &Chain, step: &Step, request: TransactionRequest) -> Result<SentTransaction>;

    /// How many transactions have left this machine, refused ones too. If a failed [`send`](Self::send) has not changed
    /// it, that transaction cannot be mined. `None` if the account cannot tell, as a wallet in a browser cannot.
    fn broadcast_count(&self) -> Option<u64> {
        None
    }

    /// Called when a transaction was not mined in time. It may be lost, so an account that counts nonces has to take
    /// the next one from the chain.
    fn reset_nonce(&self) {}
}

/// An ECDSA signature as contracts take it; `None` for the longer ones of contract wallets.
pub(crate) fn ecdsa(signature: &Bytes) -> Option<Signature> {
    Signature::from_raw(signature).ok()
}

/// Gives an account when it is first needed, for example by decrypting a keystore. It is asked before each
/// operation that signs, so it should keep its answer.
#[async_trait]
pub trait AccountSource: Send + Sync {
    /// The account's address, which is enough for reading.
    async fn address(&self) -> Result<Address>;

    /// The account, ready to sign.
    async fn account(&self) -> Result<Arc<dyn Account>>;
}

#[async_trait]
impl AccountSource for Arc<dyn Account> {
    async fn address(&self) -> Result<Address> {
        Ok(Account::address(&**self))
    }

    async fn account(&self) -> Result<Arc<dyn Account>> {
        Ok(Arc::clone(self))
    }
}
