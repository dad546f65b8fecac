//! The sending account on the chain: balance, nonces and fees, and signing, sending and looking up its
//! transactions.

use alloy::consensus::{SignableTransaction, TxEip1559, TxEnvelope};
use alloy::eips::BlockId;
use alloy::eips::eip1559::Eip1559Estimation;
use alloy::eips::eip2718::Encodable2718;
use alloy::network::{TransactionBuilder, TxSignerSync};
use alloy::primitives::{Address, B256, Bytes, TxKind, U256};
use alloy::providers::{DynProvider, Provider};
use alloy::rpc::types::{TransactionReceipt, TransactionRequest};
use alloy::signers::local::PrivateKeySigner;
use alloy::sol_types::SolError as _;
use alloy::transports::{RpcError, TransportError};
use iono_bindings::{DecodedRevert, revert_from_rpc};
use iono_time::Timestamp;

use super::fees::Fees;
use super::gas::Guarded_TooLittleGas;
use super::job::{Attempt, Job};
use super::next_block;
use super::nonce::transaction_with_nonce;
use super::refusal::{ALREADY_KNOWN, INSUFFICIENT_FUNDS, NONCE_USED, message_contains};
use crate::{Rpc, SealedReceipt};

pub(super) struct Account {
    provider: DynProvider,
    chain_id: u64,
    signer: PrivateKeySigner,
}

/// The account's nonces at the head.
pub(super) struct Nonces {
    /// Nonces below this are used by mined transactions.
    pub(super) latest: u64,
    /// Nonces below this are used by transactions that the node knows.
    pub(super) pending: u64,
}

/// A node's answer to a transaction.
pub(super) enum Broadcast {
    /// The node has the transaction, now or already before.
    Accepted,
    Refused(TransportError),
}

impl Broadcast {
    /// Whether the node has refused because the account cannot pay.
    pub(super) fn lacks_funds(&self) -> bool {
        matches!(self, Self::Refused(error) if message_contains(error, INSUFFICIENT_FUNDS))
    }
}

impl Account {
    pub(super) fn new(rpc: &Rpc, signer: PrivateKeySigner) -> Self {
        Self { provider: rpc.provider().clone(), chain_id: rpc.chain_id(), signer }
    }

    pub(super) fn address(&self) -> Address {
        self.signer.address()
    }

    pub(super) async fn balance(&self) -> Result<U256, TransportError> {
        self.provider.get_balance(self.address()).await
    }

    pub(super) async fn head(&self) -> Result<u64, TransportError> {
        self.provider.get_block_number().await
    }

    pub(super) async fn nonces(&self) -> Result<Nonces, TransportError> {
        let count = || self.provider.get_transaction_count(self.address());
        let (latest, pending) = tokio::try_join!(count(), count().pending())?;
        Ok(Nonces { latest, pending: pending.max(latest) })
    }

    /// The hash of the transaction that used a nonce of this account; see [`transaction_with_nonce`].
    pub(super) async fn transaction_with(
        &self,
        nonce: u64,
        head: u64,
    ) -> Result<Option<B256>, TransportError> {
        transaction_with_nonce(&self.provider, self.address(), nonce, head).await
    }

    pub(super) async fn fees(&self) -> Result<Eip1559Estimation, TransportError> {
        self.provider.estimate_eip1559_fees().await
    }

    /// Gas that the call needs; an error with revert data when it reverts.
    pub(super) async fn simulate(&self, job: &Job) -> Result<u64, TransportError> {
        next_block::estimate(&self.provider, self.request(job)).await
    }

    /// Why the call reverted in the block of its transaction.
    pub(super) async fn revert_reason(&self, job: &Job, receipt: &TransactionReceipt) -> DecodedRevert {
        let block = receipt.block_number.unwrap_or_default();
        let call = self.provider.call(self.request(job)).block(BlockId::number(block)).await;
        call.err().as_ref().and_then(revert_from_rpc).unwrap_or_else(|| DecodedRevert {
            code: "reverted".to_owned(),
            what: format!("transaction {} reverted in block {block}", receipt.transaction_hash),
            hint: "something changed between its simulation and its block".to_owned(),
        })
    }

    /// Whether the transaction reverted for lack of gas for a guarded call. That is an inner call whose failure the
    /// contracts tolerate, but only if it had a large fixed amount of gas. The estimate does not include that amount if
    /// the call succeeded in it. This repeats the transaction in its block, with its gas limit, to see the error.
    pub(super) async fn lacked_guarded_gas(&self, job: &Job, receipt: &TransactionReceipt) -> bool {
        let Some(attempt) = job.attempts.last() else { return false };
        let call = self.provider.call(self.request(job).with_gas_limit(attempt.gas));
        let failure = call.block(BlockId::number(receipt.block_number.unwrap_or_default())).await.err();
        let data = failure.and_then(|failure| failure.as_error_resp()?.as_revert_data());
        data.is_some_and(|data| data.starts_with(&Guarded_TooLittleGas::SELECTOR))
    }

    fn request(&self, job: &Job) -> TransactionRequest {
        TransactionRequest::default()
            .with_from(self.address())
            .with_to(job.to)
            .with_input(job.data.clone())
            .with_value(job.value)
    }

    /// Signs another attempt and adds it to the job.
    pub(super) fn add_attempt(
        &self,
        job: &mut Job,
        nonce: u64,
        gas: u64,
        fees: Fees,
    ) -> Result<Bytes, alloy::signers::Error> {
        let mut attempt =
            Attempt { hash: B256::ZERO, gas, max_fee: fees.max_fee, tip: fees.tip, at: Timestamp::now() };
        let (hash, raw) = self.sign(job, nonce, &attempt)?;
        attempt.hash = hash;
        job.attempts.push(attempt);
        Ok(raw)
    }

    /// Signs an attempt, and returns its hash and its raw transaction. Signing is deterministic (RFC 6979): the same
    /// attempt has the same hash after a restart.
    pub(super) fn sign(
        &self,
        job: &Job,
        nonce: u64,
        attempt: &Attempt,
    ) -> Result<(B256, Bytes), alloy::signers::Error> {
        let mut transaction = TxEip1559 {
            chain_id: self.chain_id,
            nonce,
            gas_limit: attempt.gas,
            max_fee_per_gas: attempt.max_fee,
            max_priority_fee_per_gas: attempt.tip,
            to: TxKind::Call(job.to),
            value: job.value,
            input: job.data.clone(),
            ..TxEip1559::default()
        };
        let signature = self.signer.sign_transaction_sync(&mut transaction)?;
        let signed = TxEnvelope::from(transaction.into_signed(signature));
        Ok((*signed.hash(), signed.encoded_2718().into()))
    }

    /// Sends a signed transaction to a node. After an error, the transaction may or may not have arrived.
    pub(super) async fn broadcast(&self, raw: &Bytes) -> Result<Broadcast, TransportError> {
        match self.provider.send_raw_transaction(raw).await {
            Ok(_) => Ok(Broadcast::Accepted),
            // A used nonce counts as accepted too. If an earlier answer was lost, this very transaction may have used
            // it, and its receipt will show that.
            Err(error) if message_contains(&error, ALREADY_KNOWN) || message_contains(&error, NONCE_USED) => {
                Ok(Broadcast::Accepted)
            }
            Err(error) if matches!(error, RpcError::ErrorResp(_)) => Ok(Broadcast::Refused(error)),
            Err(error) => Err(error),
        }
    }

    /// Whether the transaction is in a mempool or a block.
    pub(super) async fn is_known(&self, attempt: &Attempt) -> Result<bool, TransportError> {
        Ok(self.provider.get_transaction_by_hash(attempt.hash).await?.is_some())
    }

    /// Receipt of the attempt that was mined. Newest attempts first, since they are the likeliest.
    pub(super) async fn receipt(&self, job: &Job) -> Result<Option<SealedReceipt>, TransportError> {
        for attempt in job.attempts.iter().rev() {
            if let Some(receipt) = SealedReceipt::read(&self.provider, attempt.hash).await? {
                return Ok(Some(receipt));
            }
        }
        Ok(None)
    }
}
