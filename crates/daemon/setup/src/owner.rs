//! The owner's key and account.

use std::time::{Duration, Instant};

use alloy::network::TransactionBuilder as _;
use alloy::primitives::{Address, Bytes, U256};
use alloy::providers::Provider as _;
use alloy::rpc::types::TransactionRequest;
use alloy::signers::local::PrivateKeySigner;
use anyhow::{Context as _, Result, ensure};
use iono_client::Client;
use iono_client::tx::Step;
use iono_identity::{PassphraseSource, keystore};

use crate::args::SetupArgs;
use crate::report::print_message;

/// Name of the systemd credential with the passphrase of the owner's key.
const PASSPHRASE_CREDENTIAL: &str = "owner-passphrase";
/// How long a transaction may take to be mined.
const MINING_TIMEOUT: Duration = Duration::from_secs(180);
/// The time between two looks at the chain while a transaction is pending.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// Opens the owner's key, if the command line names one.
pub(crate) async fn open_key(args: &SetupArgs) -> Result<Option<PrivateKeySigner>> {
    let Some(file) = &args.owner_key else { return Ok(None) };
    let source = match &args.owner_passphrase_file {
        Some(file) => PassphraseSource::File(file.clone()),
        None => PassphraseSource::Credential(PASSPHRASE_CREDENTIAL.to_owned()),
    };
    let passphrase = source.read().context("the owner's key needs --owner-passphrase-file")?;
    let key = keystore::open(file, &passphrase).await.context("cannot open the owner's key")?;
    Ok(Some(key))
}

/// Waits until the account has no pending transaction. An interrupted setup may have left one, and the chain would
/// show its step as still missing.
pub(crate) async fn wait_for_pending(client: &Client, owner: Address) -> Result<()> {
    let rpc = &client.chain().rpc;
    let sent = rpc.get_transaction_count(owner).pending().await?;
    let are_mined = async || Ok(rpc.get_transaction_count(owner).latest().await? >= sent);
    if are_mined().await? {
        return Ok(());
    }
    print_message(&format!("waiting for a transaction that {owner} has sent earlier"));
    wait_until_mined(are_mined).await
}

/// Sends ether from the owner's account, and waits until it has arrived.
pub(crate) async fn send_ether(client: &Client, to: Address, wei: U256) -> Result<()> {
    let chain = client.chain();
    let sender = client.sender().await?;
    let request = TransactionRequest::default().with_from(sender.address()).with_to(to).with_value(wei);
    let gas = chain.rpc.estimate_gas(request.clone()).await.context("cannot send ether to the hot key")?;
    let doing = "send ether to the hot key".to_owned();
    let step = Step { name: "send_ether", doing, to, input: Bytes::new(), function: "" };
    let sent = sender.account().send(chain, &step, request.with_gas_limit(gas)).await?;
    wait_until_mined(async || Ok(chain.rpc.get_transaction_receipt(sent.hash).await?.is_some())).await
}

async fn wait_until_mined(is_mined: impl AsyncFn() -> Result<bool>) -> Result<()> {
    let start = Instant::now();
    while !is_mined().await? {
        ensure!(
            start.elapsed() < MINING_TIMEOUT,
            "a transaction of the owner is in no block after {} seconds; run this again when it is mined",
            MINING_TIMEOUT.as_secs()
        );
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    Ok(())
}
