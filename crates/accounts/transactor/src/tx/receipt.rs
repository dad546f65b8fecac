//! Waits for the receipt of a transaction that was sent. A node may lose the transaction meanwhile, a browser wallet may
//! replace it, and it may revert in its block.

use std::time::Duration;

use alloy::primitives::B256;
use alloy::providers::Provider as _;
use iono_chain::SealedReceipt;
use iono_error::{Error, ErrorKind, Result};

use super::{Sender, Step, StepReceipt, mined_with_nonce};
use crate::AccountEvent;
use crate::account::SentTransaction;

const RECEIPT_POLL_INTERVAL: Duration = Duration::from_millis(200);
/// The number of polls for a receipt after which the transaction is sent again, or a browser wallet's replacement of it
/// is looked for.
const POLLS_PER_RESEND: u32 = 25;

impl Sender {
    /// Polls until the transaction is in a block, or the timeout has passed.
    pub(super) async fn wait_for_receipt(&self, step: &Step, sent: SentTransaction) -> Result<StepReceipt> {
        let mut hash = sent.hash;
        let deadline = tokio::time::Instant::now() + self.timeout;
        let mut polls = 0;
        loop {
            polls += 1;
            // A failed poll does not mean a failed transaction: only the deadline ends the wait.
            if let Ok(Some(receipt)) = SealedReceipt::read(&self.chain.rpc, hash).await {
                return self.conclude(step, hash, receipt).await;
            }
            if tokio::time::Instant::now() >= deadline {
                self.account.reset_nonce();
                let waited = humantime::format_duration(self.timeout);
                return Err(Error::new(
                    ErrorKind::Timeout,
                    format!("cannot {}: transaction {hash} is not in a block after {waited}", step.doing),
                )
                .hint("it may still be mined: look before you send again; --receipt-timeout waits longer"));
            }
            tokio::time::sleep(RECEIPT_POLL_INTERVAL).await;
            if polls % POLLS_PER_RESEND == 0 {
                match &sent.raw {
                    // The node may have lost the transaction. Sending it twice has no effect.
                    Some(raw) => _ = self.chain.rpc.send_raw_transaction(raw).await,
                    None => hash = self.replacement(step, sent.nonce).await?.unwrap_or(hash),
                }
            }
        }
    }

    /// Notes and reports a mined transaction. If it has reverted, the error says why.
    async fn conclude(&self, step: &Step, hash: B256, receipt: SealedReceipt) -> Result<StepReceipt> {
        let block = receipt.block_number.unwrap_or_default();
        if let Some(folder) = &self.folder {
            folder.note_mined(block);
        }
        if !receipt.status() {
            return Err(self.explain_reverted(step, hash, block).await);
        }
        let gas = receipt.gas_used;
        (self.on_event)(AccountEvent::Mined { step: step.name, hash, block, gas });
        Ok(StepReceipt { step: step.name, hash, block, gas, logs: receipt.logs().to_vec() })
    }

    /// The transaction that used a nonce, if there is one. Browser wallets can replace a transaction by one with higher fees,
    /// or cancel it by an empty one.
    async fn replacement(&self, step: &Step, nonce: u64) -> Result<Option<B256>> {
        match mined_with_nonce(&self.chain, self.address(), nonce).await {
            Some((hash, to, input)) if to == Some(step.to) && input == step.input => Ok(Some(hash)),
            Some(_) => {
                let message = format!(
                    "cannot {}: your browser wallet replaced the transaction by another one",
                    step.doing
                );
                Err(Error::new(ErrorKind::Declined, message)
                    .hint("this step was not done, and nothing is paid for it"))
            }
            None => Ok(None),
        }
    }

    /// Why a mined transaction failed: simulates the same call on the state of its block.
    async fn explain_reverted(&self, step: &Step, hash: B256, block: u64) -> Error {
        match self.chain.rpc.call(self.request(step)).block(block.into()).await {
            Err(error) => self.explain(step, &error).await,
            Ok(_) => Error::new(
                ErrorKind::Refused,
                format!(
                    "cannot {}: transaction {hash} failed in block {block}, and the same call works now",
                    step.doing
                ),
            )
            .hint("another transaction came between, or the RPC is wrong: look before you send again"),
        }
    }
}
