//! What a receipt tells of an account's gas, and of what it was for. The account has either sent the transaction itself, or
//! has a user operation in it.
//!
//! A user operation (ERC-4337) is how a key without ether sends. A bundler puts the operations of many accounts into
//! one transaction to the contract EntryPoint, and a paymaster can pay their gas.

#[cfg(test)]
mod tests;

use alloy::eips::eip7702::SignedAuthorization;
use alloy::primitives::{Address, B256, U64, U256};
use alloy::providers::Provider as _;
use alloy::rpc::types::Log;
use alloy::sol_types::SolEvent as _;
use iono_bindings::IERC20::Transfer;
use iono_bindings::account_abstraction::{BundledOperation, ENTRY_POINT};
use iono_error::{ErrorContext as _, ErrorKind, Result};
use serde::{Deserialize, Serialize};

use super::Chain;
use crate::whole_price::Gas;

/// Largest number of logs of a transaction that are looked at to tell its purpose.
const MAX_MENTIONS: usize = 12;
/// The type of a transaction with authorisations of EIP-7702.
const SET_CODE_TYPE: U64 = U64::from_limbs([4]);

/// The first indexed value of a log, which is the lease, fund or function that it is about.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct Mention {
    /// The contract that has emitted the log.
    pub contract: Address,
    /// The first topic after the signature of the event.
    pub id: B256,
}

/// A transaction or a user operation in a block, whether it has succeeded or not.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct PaidTransaction {
    /// The block of the transaction.
    pub block: u64,
    /// What the account has paid in ether.
    pub gas_wei: U256,
    /// What the market's paymaster has taken, in the smallest unit of its token.
    #[serde(default)]
    pub gas_token_units: U256,
    /// What the logs of the transaction are about.
    pub mentions: Vec<Mention>,
    /// Who has got ether or tokens from the account by the transaction.
    #[serde(default)]
    pub recipient: Option<Address>,
    /// The nonces of the account that its authorisations of EIP-7702 have used. They have no transaction of their own.
    #[serde(default)]
    pub authorised_nonces: Vec<u64>,
}

impl PaidTransaction {
    /// The gas that the account has paid, in ether or in a token.
    pub fn gas(&self) -> Gas {
        Gas { wei: self.gas_wei, token_units: self.gas_token_units }
    }
}

/// The fields of a receipt that the client needs. Only these are read, since rollups have types of transactions that
/// Ethereum's decoder refuses.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct AnyReceipt {
    #[serde(rename = "type")]
    kind: Option<U64>,
    status: Option<U64>,
    from: Option<Address>,
    to: Option<Address>,
    block_number: U64,
    gas_used: U256,
    effective_gas_price: U256,
    /// What a rollup of the OP stack has taken for publishing the transaction.
    l1_fee: Option<U256>,
    logs: Vec<Log>,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
struct SetCodeTransaction {
    authorization_list: Vec<SignedAuthorization>,
}

impl AnyReceipt {
    /// The transaction, as its sender has paid for it.
    pub(super) fn transaction(&self, sender: Address) -> PaidTransaction {
        let execution_wei = self.gas_used.saturating_mul(self.effective_gas_price);
        // A transaction to another account that succeeds without a log is taken for a transfer of ether.
        let is_of_ether = self.logs.is_empty() && self.status != Some(U64::ZERO) && self.to != Some(sender);
        PaidTransaction {
            block: self.block_number.to(),
            gas_wei: execution_wei.saturating_add(self.l1_fee.unwrap_or_default()),
            mentions: self.logs.iter().filter_map(mention_in).take(MAX_MENTIONS).collect(),
            recipient: if is_of_ether { self.to } else { recipient_of_tokens(&self.logs, sender) },
            ..PaidTransaction::default()
        }
    }

    /// The account's user operations in a bundle, each with its nonce at the EntryPoint. `gas_token` is the token that
    /// the market's paymaster takes.
    pub(super) fn operations(
        &self,
        account: Address,
        gas_token: Option<Address>,
    ) -> Vec<(U256, PaidTransaction)> {
        let mut operations = BundledOperation::all_in(&self.logs);
        operations.retain(|operation| operation.outcome.sender == account);
        let paid = |operation: &BundledOperation<'_>| {
            let paymaster = operation.outcome.paymaster;
            // Logs about paying for the gas say nothing of the operation's purpose.
            let is_of_call = |mention: &Mention| {
                ![ENTRY_POINT, paymaster].contains(&mention.contract) && mention.id != paymaster.into_word()
            };
            let mentions = operation.logs.iter().filter_map(mention_in).filter(is_of_call);
            let charge = operation.charge().filter(|charge| Some(charge.token) == gas_token);
            PaidTransaction {
                block: self.block_number.to(),
                // Without a paymaster, the EntryPoint takes the account's own ether.
                gas_wei: if paymaster.is_zero() { operation.outcome.actualGasCost } else { U256::ZERO },
                gas_token_units: charge.map_or(U256::ZERO, |charge| charge.actualTokenNeeded),
                mentions: mentions.take(MAX_MENTIONS).collect(),
                recipient: recipient_of_tokens(operation.logs, account),
                authorised_nonces: Vec::new(),
            }
        };
        operations.iter().map(|operation| (operation.outcome.nonce, paid(operation))).collect()
    }
}

fn mention_in(log: &Log) -> Option<Mention> {
    Some(Mention { contract: log.address(), id: *log.topics().get(1)? })
}

fn recipient_of_tokens(logs: &[Log], sender: Address) -> Option<Address> {
    let mut transfers = logs.iter().filter_map(|log| Transfer::decode_log_data(log.data()).ok());
    transfers.find(|transfer| transfer.from == sender).map(|transfer| transfer.to)
}

impl Chain {
    /// What an account has paid for one transaction, as its sender or for operations in it. `None` if the RPC has no
    /// receipt.
    #[doc(hidden)]
    pub async fn gas_paid_by(&self, account: Address, hash: B256) -> Result<Option<Gas>> {
        let Some(receipt) = self.receipt(hash).await? else { return Ok(None) };
        if receipt.from == Some(account) {
            return Ok(Some(receipt.transaction(account).gas()));
        }
        let mut gas = Gas::default();
        for (_, operation) in receipt.operations(account, self.gas_token()) {
            gas += operation.gas();
        }
        Ok(Some(gas))
    }

    /// The token that the market's paymaster takes.
    #[doc(hidden)]
    pub fn gas_token(&self) -> Option<Address> {
        self.book.paymaster.as_ref()?.token
    }

    pub(super) async fn receipt(&self, hash: B256) -> Result<Option<AnyReceipt>> {
        let answer = self.rpc.raw_request("eth_getTransactionReceipt".into(), [hash]).await;
        answer.or_fail(ErrorKind::Rpc, "cannot read a receipt")
    }

    /// The nonces of an account's authorisations in the transaction with this hash and receipt.
    pub(super) async fn authorised_nonces(
        &self,
        account: Address,
        hash: B256,
        receipt: &AnyReceipt,
    ) -> Result<Vec<u64>> {
        if receipt.kind != Some(SET_CODE_TYPE) {
            return Ok(Vec::new());
        }
        let answer = self.rpc.raw_request("eth_getTransactionByHash".into(), [hash]).await;
        let transaction: Option<SetCodeTransaction> =
            answer.or_fail(ErrorKind::Rpc, "cannot read a transaction")?;
        let all = transaction.into_iter().flat_map(|transaction| transaction.authorization_list);
        let own = all.filter(|signed| signed.recover_authority().is_ok_and(|signer| signer == account));
        Ok(own.map(|signed| signed.nonce).collect())
    }
}
