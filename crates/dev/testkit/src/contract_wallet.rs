//! An owner that is a contract, as a Safe is: it has no key, signs no permit, and others pay its gas.

use std::path::Path;

use alloy::primitives::{Address, Bytes, U256, bytes};
use alloy::providers::Provider as _;
use alloy::rpc::types::TransactionRequest;
use anyhow::{Context as _, Result, ensure};
use serde_json::Value;

use crate::Anvil;

/// The wallet's EVM code. Its input is a word with the receiver, a word with the wei, and then the data of a call. It
/// checks no signature, so anybody may use it.
const CODE: Bytes = bytes!(
    "604036038060405f37" // Copies the data to memory.
    "5f5f825f6020355f355af1" // Makes the call.
    "601a575f5ffd5b00" // Reverts if that has failed.
);
/// The account of Anvil that executes the wallet's transactions.
const EXECUTOR: usize = 9;
const GAS_LIMIT: u64 = 3_000_000;

/// A contract with one ether that makes any call.
pub struct ContractWallet<'a> {
    anvil: &'a Anvil,
    /// Its address.
    pub address: Address,
}

impl<'a> ContractWallet<'a> {
    /// Puts a new one on the chain.
    ///
    /// # Errors
    /// When the chain refuses.
    pub async fn new(anvil: &'a Anvil) -> Result<Self> {
        let address = Address::random();
        anvil.fund(address, 10_u128.pow(18)).await?;
        anvil.provider().raw_request::<_, Value>("anvil_setCode".into(), (address, CODE)).await?;
        Ok(Self { anvil, address })
    }

    /// Makes one call.
    ///
    /// # Errors
    /// When it reverts.
    pub async fn call(&self, to: Address, wei: U256, data: &[u8]) -> Result<()> {
        let input = [to.into_word().as_slice(), &wei.to_be_bytes::<32>(), data].concat();
        let request = TransactionRequest::default().to(self.address).input(input.into()).gas_limit(GAS_LIMIT);
        let executor = self.anvil.signing(&self.anvil.key(EXECUTOR));
        let receipt = executor.send_transaction(request).await?.get_receipt().await?;
        ensure!(receipt.status(), "the wallet's call of {to} reverted");
        Ok(())
    }

    /// Executes a file of Safe's Transaction Builder and removes it. Returns the name of the batch.
    ///
    /// # Errors
    /// When there is no such file for this wallet, or a call reverts.
    pub async fn execute(&self, file: &Path) -> Result<String> {
        let batch: Value = serde_json::from_slice(&std::fs::read(file)?)?;
        ensure!(batch["meta"]["createdFromSafeAddress"] == self.address.to_string(), "{batch}");
        for transaction in batch["transactions"].as_array().context("no transactions")? {
            let text = |field: &str| transaction[field].as_str().with_context(|| format!("no {field}"));
            let data: Bytes = text("data")?.parse()?;
            let called = self.call(text("to")?.parse()?, text("value")?.parse()?, &data).await;
            called.with_context(|| batch.to_string())?;
        }
        std::fs::remove_file(file)?;
        Ok(batch["meta"]["name"].as_str().context("no name")?.to_owned())
    }
}
