//! An account whose key is on this machine.

mod nonce_use;

use std::sync::atomic::{AtomicU64, Ordering};

use alloy::consensus::constants::GWEI_TO_WEI;
use alloy::consensus::{SignableTransaction as _, Transaction as _, TxEnvelope};
use alloy::eips::eip1559::Eip1559Estimation;
use alloy::eips::eip2718::Encodable2718 as _;
use alloy::network::{EthereumWallet, NetworkTransactionBuilder as _, TransactionBuilder as _};
use alloy::primitives::{Address, B256, Bytes, U256};
use alloy::providers::Provider as _;
use alloy::rpc::types::TransactionRequest;
use alloy::signers::SignerSync as _;
use alloy::signers::local::PrivateKeySigner;
use alloy::transports::{RpcError, TransportErrorKind};
use alloy_dyn_abi::TypedData;
use async_trait::async_trait;
use iono_chain::refusal::{self, ALREADY_KNOWN, NONCE_USED, UNDERPRICED};
use iono_error::{Error, ErrorContext, ErrorKind, Result};
use iono_reader::chain::Chain;
use nonce_use::{MINING_TIME, NonceUser, PROPAGATION_TIME, find_user};

use crate::account::{Account, SentTransaction};
use crate::tx::{Step, explain, too_little_ether};

/// Attempts when another transaction of the same key takes the nonce.
const MAX_ATTEMPTS: u32 = 4;
/// A thousandth of an ether, in wei. It is far above a rollup's usual fee for data, so a key with this much to spare
/// saves the request for that fee.
const AMPLE_DATA_FEE: u64 = 1_000_000_000_000_000;

/// Signs with one key.
pub struct LocalAccount {
    signer: PrivateKeySigner,
    max_tip_gwei: u64,
    /// The nonce after the highest one that is known to be used.
    next_nonce: AtomicU64,
    broadcast_count: AtomicU64,
    /// Held while a nonce is chosen and used, so that tasks do not compete for it.
    sending: tokio::sync::Mutex<()>,
}

/// Whether a node refused a transaction because its nonce is used.
pub fn is_nonce_race(error: &RpcError<TransportErrorKind>) -> bool {
    refusal::message_contains(error, NONCE_USED) || refusal::message_contains(error, UNDERPRICED)
}

/// The most ether that a transaction can take from its account, in wei, without a rollup's fee for data.
fn max_cost(signed: &TxEnvelope) -> U256 {
    let max_fee = U256::from(signed.gas_limit()) * U256::from(signed.max_fee_per_gas());
    max_fee.saturating_add(signed.value())
}

/// Whether a balance, in wei, covers a transaction with a rollup's fee for its data. A fee that the RPC does not tell
/// counts as none, which leaves the decision to the node.
async fn can_pay(chain: &Chain, ether: U256, signed: &TxEnvelope) -> bool {
    let Some(spare) = ether.checked_sub(max_cost(signed)) else { return false };
    if spare >= U256::from(AMPLE_DATA_FEE) {
        return true;
    }
    let unsigned_bytes = signed.clone().into_typed_transaction().payload_len_for_signature();
    let data_fee = iono_chain::l1_fee(&chain.rpc, unsigned_bytes).await;
    spare >= data_fee.unwrap_or_default()
}

/// Turns an RPC's refusal of a signed transaction into an error that warns that it may be mined. Whatever reason the
/// RPC gives, it may have passed the transaction on. Callers take the kinds `Funds` and `Refused` to mean that nothing
/// is paid, so this error never has them.
fn with_doubt(refusal: &Error, hash: B256) -> Error {
    let doubt = format!("transaction {hash} may have arrived: look before you send again");
    let hint = match &refusal.hint {
        Some(advice) => format!("{doubt}. If it has not, {advice}"),
        None => doubt,
    };
    Error::new(ErrorKind::Rpc, &refusal.message).hint(hint)
}

#[async_trait]
impl Account for LocalAccount {
    fn address(&self) -> Address {
        self.signer.address()
    }

    fn signs_unattended(&self) -> bool {
        true
    }

    fn local_key(&self) -> Option<&PrivateKeySigner> {
        Some(&self.signer)
    }

    fn max_tip_wei(&self) -> u128 {
        u128::from(self.max_tip_gwei) * u128::from(GWEI_TO_WEI)
    }

    async fn sign(&self, purpose: &str, data: &TypedData) -> Result<Bytes> {
        let doing = format!("cannot sign to {purpose}");
        let hash = data.eip712_signing_hash().or_fail(ErrorKind::Failed, &doing)?;
        let signature = self.signer.sign_hash_sync(&hash).or_fail(ErrorKind::Failed, &doing)?;
        Ok(Bytes::from(signature.as_bytes().to_vec()))
    }

    async fn send(&self, chain: &Chain, step: &Step, request: TransactionRequest) -> Result<SentTransaction> {
        let _sending = self.sending.lock().await;
        for _ in 0..MAX_ATTEMPTS {
            let signing = self.sign_transaction(chain, step, request.clone());
            let (signed, ether) = tokio::join!(signing, self.ether_at_head(chain));
            let signed = signed?;
            // Only a transaction that has not left this machine is certain not to be mined.
            if let Some(ether) = ether
                && !can_pay(chain, ether, &signed).await
            {
                return Err(too_little_ether(self.address(), step, ether));
            }
            let nonce_user = self.broadcast(chain, step, &signed).await?;
            // The node may not count this nonce as used yet when the next transaction follows.
            self.mark_nonce_used(signed.nonce());
            if nonce_user == NonceUser::ThisTransaction {
                let raw = Some(signed.encoded_2718());
                return Ok(SentTransaction { hash: *signed.tx_hash(), nonce: signed.nonce(), raw });
            }
        }
        Err(Error::new(
            ErrorKind::Refused,
            format!("cannot {}: other commands send with this key", step.doing),
        )
        .hint("nothing was sent; try again when they are done"))
    }

    fn broadcast_count(&self) -> Option<u64> {
        Some(self.broadcast_count.load(Ordering::Relaxed))
    }

    fn reset_nonce(&self) {
        self.next_nonce.store(0, Ordering::Relaxed);
    }
}

impl LocalAccount {
    /// The highest priority fee in gwei, unless [`LocalAccount::max_tip_gwei`] sets it.
    pub const DEFAULT_MAX_TIP_GWEI: u64 = 500;

    /// The account of a key.
    pub fn new(signer: PrivateKeySigner) -> Self {
        Self {
            signer,
            max_tip_gwei: Self::DEFAULT_MAX_TIP_GWEI,
            next_nonce: AtomicU64::new(0),
            broadcast_count: AtomicU64::new(0),
            sending: tokio::sync::Mutex::default(),
        }
    }

    /// Signs no transaction with a higher priority fee for a unit of gas, whatever the RPC asks for.
    #[must_use]
    pub fn max_tip_gwei(self, max_tip_gwei: u64) -> Self {
        Self { max_tip_gwei, ..self }
    }

    /// The key's balance in wei; `None` if the RPC does not tell it.
    async fn ether_at_head(&self, chain: &Chain) -> Option<U256> {
        // Reads go to the newest block that the connection has heard of, which may be from before the key was funded.
        chain.rpc.get_block_number().await.ok()?;
        chain.rpc.get_balance(self.address()).await.ok()
    }

    /// The RPC's estimate of the fees. Only its tip has a limit: the chain charges the true base fee, whatever the RPC
    /// says.
    async fn fees(&self, chain: &Chain, step: &Step) -> Result<Eip1559Estimation> {
        let fees = chain.rpc.estimate_eip1559_fees().await;
        let fees = fees.or_fail(ErrorKind::Rpc, "cannot read the chain's fees")?;
        let asked = fees.max_priority_fee_per_gas.div_ceil(GWEI_TO_WEI.into());
        if asked > self.max_tip_gwei.into() {
            let doing = &step.doing;
            let most = self.max_tip_gwei;
            let message = format!(
                "cannot {doing}: the RPC asks for a tip of {asked} gwei, and the limit is {most} gwei"
            );
            return Err(Error::new(ErrorKind::Rpc, message)
                .hint("nothing was sent: try later, name another --rpc, or raise --max-tip-gwei"));
        }
        Ok(fees)
    }

    /// Signs with the key's next nonce.
    async fn sign_transaction(
        &self,
        chain: &Chain,
        step: &Step,
        request: TransactionRequest,
    ) -> Result<TxEnvelope> {
        let rpc = &chain.rpc;
        let fees = self.fees(chain, step).await?;
        let nonce = match rpc.get_transaction_count(self.address()).pending().await {
            // The mined nonce will do: if a pending transaction has it, the node refuses, and the next one is tried.
            Err(RpcError::ErrorResp(_) | RpcError::DeserError { .. }) => {
                rpc.get_transaction_count(self.address()).await
            }
            pending => pending,
        };
        let nonce = nonce.or_fail(ErrorKind::Rpc, "cannot read the key's nonce")?;
        let nonce = nonce.max(self.next_nonce.load(Ordering::Relaxed));
        let signed = request
            .with_chain_id(chain.book.chain_id)
            .with_nonce(nonce)
            .with_max_fee_per_gas(fees.max_fee_per_gas)
            .with_max_priority_fee_per_gas(fees.max_priority_fee_per_gas)
            .build(&EthereumWallet::from(self.signer.clone()))
            .await
            .or_fail(ErrorKind::Failed, "cannot sign the transaction")?;
        let hash: B256 = *signed.tx_hash();
        tracing::debug!(step = step.name, %hash, nonce, gas = signed.gas_limit(), "sending");
        Ok(signed)
    }

    /// Sends a transaction, and says whether it has got its nonce. An error of the RPC may be that of a repeated request
    /// whose first attempt has arrived, so the transaction is looked for before the error is believed.
    async fn broadcast(&self, chain: &Chain, step: &Step, signed: &TxEnvelope) -> Result<NonceUser> {
        self.broadcast_count.fetch_add(1, Ordering::Relaxed);
        let Err(error) = chain.rpc.send_raw_transaction(&signed.encoded_2718()).await else {
            return Ok(NonceUser::ThisTransaction);
        };
        // Without a refusal the transaction may have arrived, which its receipt will show.
        if error.as_error_resp().is_none() || refusal::message_contains(&error, ALREADY_KNOWN) {
            return Ok(NonceUser::ThisTransaction);
        }
        // "Underpriced" means that a pending transaction has this nonce, and only a block can show which one.
        let is_nonce_in_pool = refusal::message_contains(&error, UNDERPRICED);
        let timeout = if is_nonce_in_pool { MINING_TIME } else { PROPAGATION_TIME };
        if let Some(user) = find_user(chain, self.address(), signed, timeout).await {
            return Ok(user);
        }
        let hash = *signed.tx_hash();
        if is_nonce_race(&error) {
            let message =
                format!("cannot tell whether transaction {hash} was taken: {} is not done twice", step.doing);
            return Err(
                Error::new(ErrorKind::Timeout, message).hint("look whether it is done before you try again")
            );
        }
        let failure = explain(chain, self.address(), step, &error).await;
        Err(with_doubt(&failure, hash))
    }

    /// Remembers a used nonce.
    fn mark_nonce_used(&self, nonce: u64) {
        self.next_nonce.fetch_max(nonce + 1, Ordering::Relaxed);
    }
}
