//! The owner's account. Its transactions are sent with its key, or written to a file if it signs elsewhere, as a Safe
//! does. For such an owner the transactor makes dry runs: an operation ends with an error that carries the *plan* of
//! the transactions which it would have sent.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use alloy::consensus::constants::GWEI_TO_WEI;
use alloy::network::TransactionBuilder as _;
use alloy::primitives::{Address, Bytes, U256};
use alloy::providers::Provider as _;
use alloy::rpc::types::TransactionRequest;
use alloy::signers::local::PrivateKeySigner;
use anyhow::{Context as _, Result, ensure};
use iono_bindings::AddressBook;
use iono_chain::ChainConfig;
use iono_identity::{PassphraseSource, keystore};
use iono_reader::token;
use iono_transactor::Transactor;
use iono_transactor::tx::Step;
use iono_transactor::unsigned::{AbsentKey, Batch};

use crate::args::OwnerArgs;
use crate::funding;
use crate::report::{print_done, print_message};

/// What to do when a step needs the owner.
pub(crate) const NAME_THE_OWNER: &str = "name the owner's key with --owner-key FILE --owner-passphrase-file FILE, or its address with --unsigned-for";
/// Name of the systemd credential with the passphrase of the owner's key.
const PASSPHRASE_CREDENTIAL: &str = "owner-passphrase";
/// How long a transaction may take to be mined.
const MINING_TIMEOUT: Duration = Duration::from_secs(180);
/// The time between two looks at the chain while a transaction is pending.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// The owner's connection to the market.
pub struct Owner {
    /// Reads the market, and sends for the owner. It makes dry runs for an owner who signs elsewhere.
    pub transactor: Transactor,
    /// The owner's account, if the command line names it.
    pub address: Option<Address>,
    /// The transactions of an owner who signs elsewhere.
    unsigned: Option<Batch>,
    unsigned_file: PathBuf,
    /// The balance of a hot key below which its daemon warns.
    low_balance_wei: U256,
}

impl Owner {
    /// Connects to the market of a configuration.
    pub async fn connect(args: &OwnerArgs, chain: &ChainConfig) -> Result<Self> {
        Self::with_key(open_key(args).await?, args, chain, chain.address_book()?).await
    }

    pub(crate) async fn with_key(
        key: Option<PrivateKeySigner>,
        args: &OwnerArgs,
        chain: &ChainConfig,
        book: AddressBook,
    ) -> Result<Self> {
        let address = key.as_ref().map(PrivateKeySigner::address).or(args.unsigned_for);
        let unsigned = args.unsigned_for.map(|owner| Batch::new(book.chain_id, owner));
        let mut builder = Transactor::builder(chain.rpc.clone(), book);
        if let Some(key) = key {
            builder = builder.signer(key);
        } else if let Some(owner) = args.unsigned_for {
            builder = builder.account(Arc::new(AbsentKey(owner))).dry_run(true);
        }
        let transactor = builder.connect().await?;
        if let Some(owner) = address {
            wait_for_pending(&transactor, owner).await?;
        }
        let low_balance_wei = U256::from(chain.sender.low_balance_gwei) * U256::from(GWEI_TO_WEI);
        Ok(Self { transactor, address, unsigned, unsigned_file: args.unsigned_file.clone(), low_balance_wei })
    }

    /// The owner's account, for a command that cannot do without it.
    pub fn account(&self) -> Result<Address> {
        self.address.context(NAME_THE_OWNER)
    }

    /// Passes on the outcome of an operation that sends transactions. If that was a dry run for an owner who signs
    /// elsewhere, its plan is kept for [`Self::write_unsigned`], and the result is `None`.
    pub fn sent<T>(&mut self, outcome: Result<T, impl Into<anyhow::Error>>) -> Result<Option<T>> {
        let error: anyhow::Error = match outcome {
            Ok(result) => return Ok(Some(result)),
            Err(error) => error.into(),
        };
        let plan = error.downcast_ref::<iono_error::Error>().and_then(|ended| ended.plan.as_ref());
        if let Some(plan) = plan
            && let Some(batch) = &mut self.unsigned
        {
            batch.add_plan(plan);
            return Ok(None);
        }
        Err(error)
    }

    /// Writes the transactions that were kept, if there are any. Returns what the owner has to do with them.
    pub fn write_unsigned(&self) -> Result<Option<String>> {
        let batch = self.unsigned.as_ref().filter(|batch| !batch.is_empty());
        Ok(batch.map(|batch| batch.write(&self.unsigned_file)).transpose()?)
    }

    /// The wei that a hot key has to get for its gas.
    pub async fn missing_gas(&self, hot_key: Address) -> Result<U256> {
        let balance_wei = token::ether(self.transactor.chain(), hot_key).await?;
        Ok(funding::hot_key_top_up(balance_wei, self.low_balance_wei))
    }

    /// Sends a hot key its gas money.
    pub async fn send_gas(&mut self, hot_key: Address, wei: U256) -> Result<()> {
        if wei.is_zero() {
            return Ok(());
        }
        if let Some(batch) = &mut self.unsigned {
            batch.add_transfer(hot_key, wei);
            return Ok(());
        }
        send_ether(&self.transactor, hot_key, wei).await?;
        print_done(&format!("sent {} to the hot key, for gas", funding::ether(wei)));
        Ok(())
    }
}

/// Opens the owner's key, if the command line names one and the owner does not sign elsewhere.
pub(crate) async fn open_key(args: &OwnerArgs) -> Result<Option<PrivateKeySigner>> {
    let Some(file) = args.owner_key.as_ref().filter(|_| args.unsigned_for.is_none()) else { return Ok(None) };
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
async fn wait_for_pending(transactor: &Transactor, owner: Address) -> Result<()> {
    let rpc = &transactor.chain().rpc;
    let sent = rpc.get_transaction_count(owner).pending().await?;
    let are_mined = async || Ok(rpc.get_transaction_count(owner).latest().await? >= sent);
    if are_mined().await? {
        return Ok(());
    }
    print_message(&format!("waiting for a transaction that {owner} has sent earlier"));
    wait_until_mined(are_mined).await
}

/// Sends ether from the client's account to a hot key, and waits until it has arrived.
pub async fn send_ether(transactor: &Transactor, to: Address, wei: U256) -> Result<()> {
    let chain = transactor.chain();
    let sender = transactor.sender().await?;
    let request = TransactionRequest::default().with_from(sender.address()).with_to(to).with_value(wei);
    let gas = chain.rpc.estimate_gas(request.clone()).await.with_context(|| {
        format!("cannot send {} from {} to the hot key {to}", funding::ether(wei), sender.address())
    })?;
    let doing = "send ether to the hot key".to_owned();
    let step = Step { name: "send_ether", doing, to, input: Bytes::new(), function: "" };
    let sent = sender.account().send(chain, &step, request.with_gas_limit(gas)).await?;
    wait_until_mined(async || Ok(iono_chain::SealedReceipt::read(&chain.rpc, sent.hash).await?.is_some()))
        .await
}

async fn wait_until_mined(is_mined: impl AsyncFn() -> Result<bool>) -> Result<()> {
    let start = Instant::now();
    while !is_mined().await? {
        ensure!(
            start.elapsed() < MINING_TIMEOUT,
            "a transaction is in no block after {} seconds; run this again when it is mined",
            MINING_TIMEOUT.as_secs()
        );
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    Ok(())
}
