//! A local chain: Anvil from npm with funded keys. Tests can change its clock and cause re-orgs.

use std::convert::Infallible;
use std::fs::File;
use std::time::Duration;

use alloy::network::EthereumWallet;
use alloy::node_bindings::{Anvil as Builder, AnvilInstance};
use alloy::primitives::Address;
use alloy::providers::ext::AnvilApi;
use alloy::providers::{DynProvider, Provider, ProviderBuilder};
use alloy::rpc::types::anvil::ReorgOptions;
use alloy::signers::local::PrivateKeySigner;
use anyhow::{Context, Result, ensure};

use crate::{eventually, http, paths};

/// Time to wait until another test releases the same chain.
const CHAIN_LOCK_TIMEOUT: Duration = Duration::from_secs(300);
/// Number of keys, which have 10,000 ether each.
const KEY_COUNT: usize = 20;
/// Seconds between empty blocks in [`Anvil::with_fewer_blocks`].
const IDLE_BLOCK_SECONDS: u32 = 5;

/// A random chain id. Daemons of parallel tests distinguish their containers by it.
fn chain_id() -> u64 {
    use std::hash::{BuildHasher, RandomState};
    1_000_000_000 + RandomState::new().hash_one(std::process::id()) % 1_000_000_000
}

/// Locks a chain id. `tools/sweep` removes what daemons left in an engine if the lock of their chain id is free.
fn claim(chain_id: u64) -> Result<Option<File>> {
    paths::claim("chains", &chain_id.to_string())
}

/// A running Anvil; it is stopped when this is dropped.
pub struct Anvil {
    instance: AnvilInstance,
    provider: DynProvider,
    _claim: File,
}

impl Anvil {
    /// Starts a chain that mines a block for every transaction.
    ///
    /// # Errors
    /// When Anvil is not installed or does not start.
    pub async fn start() -> Result<Self> {
        Self::new_chain(&[]).await
    }

    /// As [`Anvil::start`], with a genesis block at `timestamp` in unix seconds.
    ///
    /// # Errors
    /// As [`Anvil::start`].
    pub async fn started_at(timestamp: u64) -> Result<Self> {
        Self::new_chain(&["--timestamp", &timestamp.to_string()]).await
    }

    /// Starts a chain that mines a block every `block_time`.
    ///
    /// # Errors
    /// As [`Anvil::start`].
    pub async fn with_block_time(block_time: Duration) -> Result<Self> {
        Self::new_chain(&["--block-time", &block_time.as_secs_f64().to_string()]).await
    }

    /// Starts a chain that mines a block for every transaction, and with [`Anvil::mine`] about 2,000 blocks per
    /// second. It keeps the latest state only.
    ///
    /// # Errors
    /// As [`Anvil::start`].
    pub(crate) async fn for_many_blocks() -> Result<Self> {
        // From Prague on, each block would also write to the contract of EIP-2935.
        Self::new_chain(&["--hardfork", "cancun", "--prune-history"]).await
    }

    async fn new_chain(args: &[&str]) -> Result<Self> {
        loop {
            let chain_id = chain_id();
            if let Some(claim) = claim(chain_id)? {
                return Self::spawn(chain_id, claim, args).await;
            }
        }
    }

    /// Restores a chain from a `state` that [`AnvilApi::anvil_dump_state`] wrote. Chain id and genesis are the
    /// same as then, so that daemons can continue to follow it, and the clock continues from the last block. Waits
    /// while another test runs the same chain.
    ///
    /// # Errors
    /// As [`Anvil::start`], or when Anvil refuses the state.
    pub async fn restored(chain_id: u64, genesis: u64, state: Vec<u8>) -> Result<Self> {
        let free = || async { claim(chain_id).transpose() };
        let claim =
            eventually("the end of the other test with this chain", CHAIN_LOCK_TIMEOUT, free).await??;
        let anvil = Self::spawn(chain_id, claim, &["--timestamp", &genesis.to_string()]).await?;
        ensure!(anvil.provider.anvil_load_state(state.into()).await?, "Anvil refused the saved state");
        anvil.set_time(anvil.now().await? + 1).await?;
        Ok(anvil)
    }

    async fn spawn(chain_id: u64, claim: File, args: &[&str]) -> Result<Self> {
        let builder = Builder::at(paths::foundry("anvil")?).port(0_u16).host("127.0.0.1").timeout(60_000);
        let builder = builder.chain_id(chain_id).args(["--accounts".to_owned(), KEY_COUNT.to_string()]);
        // Loading a saved state is a large request.
        let builder = builder.arg("--no-request-size-limit").args(args.iter().copied());
        let instance = tokio::task::spawn_blocking(move || builder.try_spawn()).await??;
        let provider =
            ProviderBuilder::new().connect_reqwest(http::client(), instance.endpoint_url()).erased();
        provider.client().set_poll_interval(Duration::from_millis(50));
        Ok(Self { instance, provider, _claim: claim })
    }

    /// HTTP endpoint.
    #[must_use]
    pub fn url(&self) -> String {
        self.instance.endpoint()
    }

    /// WebSocket endpoint.
    #[must_use]
    pub fn ws_url(&self) -> String {
        self.instance.ws_endpoint()
    }

    /// Port of both endpoints on 127.0.0.1.
    #[must_use]
    pub fn port(&self) -> u16 {
        self.instance.port()
    }

    /// A provider that cannot sign; see [`Anvil::signing`].
    #[must_use]
    pub fn provider(&self) -> &DynProvider {
        &self.provider
    }

    /// The funded key with this index. Key 0 deploys and administers a [`crate::Devnet`].
    ///
    /// # Panics
    /// If `index` is 20 or more.
    #[must_use]
    pub fn key(&self, index: usize) -> PrivateKeySigner {
        self.instance.nth_key(index).expect("tests use at most twenty keys").clone().into()
    }

    /// A provider that signs with `key` and reads the nonce from the chain for each transaction.
    #[must_use]
    pub fn signing(&self, key: &PrivateKeySigner) -> DynProvider {
        let provider = ProviderBuilder::new()
            .with_simple_nonce_management()
            .wallet(EthereumWallet::from(key.clone()))
            .connect_reqwest(http::client(), self.instance.endpoint_url())
            .erased();
        provider.client().set_poll_interval(Duration::from_millis(50));
        provider
    }

    /// From now on, mines a block every `seconds` and none for single transactions. With 0 no blocks are mined.
    ///
    /// # Errors
    /// When Anvil does not answer.
    pub async fn mine_every(&self, seconds: u64) -> Result<()> {
        Ok(self.provider.anvil_set_interval_mining(seconds).await?)
    }

    /// Waits for `work` with fewer blocks: one a second only if a transaction waits, otherwise one in five seconds. So a
    /// daemon on a busy machine meets a deadline in blocks. Changes nothing unless a block is mined every second.
    ///
    /// # Errors
    /// When Anvil does not answer.
    pub async fn with_fewer_blocks<T>(&self, work: impl Future<Output = T>) -> Result<T> {
        let interval: Option<u64> = self.provider.raw_request("anvil_getIntervalMining".into(), ()).await?;
        if interval != Some(1) {
            return Ok(work.await);
        }
        self.mine_every(0).await?;
        let result = tokio::select! {
            done = work => Ok(done),
            Err(error) = self.mine_when_needed() => Err(error),
        };
        self.mine_every(1).await?;
        result
    }

    async fn mine_when_needed(&self) -> Result<Infallible> {
        loop {
            for _ in 0..IDLE_BLOCK_SECONDS {
                tokio::time::sleep(Duration::from_secs(1)).await;
                let pool: serde_json::Value = self.provider.raw_request("txpool_status".into(), ()).await?;
                if pool["pending"] != "0x0" {
                    break;
                }
            }
            self.mine(1).await?;
        }
    }

    /// Mines `blocks` blocks immediately.
    ///
    /// # Errors
    /// When Anvil does not answer.
    pub async fn mine(&self, blocks: u64) -> Result<()> {
        Ok(self.provider.anvil_mine(Some(blocks), None).await?)
    }

    /// Advances the clock by `seconds` and mines a block.
    ///
    /// # Errors
    /// When Anvil does not answer.
    pub async fn advance(&self, seconds: u64) -> Result<()> {
        self.provider.anvil_increase_time(seconds).await?;
        self.mine(1).await
    }

    /// Sets the clock to `timestamp`, in unix seconds, and mines a block.
    ///
    /// # Errors
    /// When Anvil does not answer, or its clock is already later.
    pub async fn set_time(&self, timestamp: u64) -> Result<()> {
        self.provider.anvil_set_next_block_timestamp(timestamp).await?;
        self.mine(1).await
    }

    /// Causes a re-org that replaces the last `depth` blocks by empty ones.
    ///
    /// # Errors
    /// When Anvil does not answer.
    pub async fn reorg(&self, depth: u64) -> Result<()> {
        Ok(self.provider.anvil_reorg(ReorgOptions { depth, tx_block_pairs: Vec::new() }).await?)
    }

    /// Timestamp of the latest block in unix seconds.
    ///
    /// # Errors
    /// When Anvil does not answer.
    pub async fn now(&self) -> Result<u64> {
        let block = self.provider.get_block(alloy::eips::BlockId::latest()).await?;
        Ok(block.context("Anvil has no block")?.header.timestamp)
    }

    /// Sets the balance of `address` to `wei`.
    ///
    /// # Errors
    /// When Anvil does not answer.
    pub async fn fund(&self, address: Address, wei: u128) -> Result<()> {
        Ok(self.provider.anvil_set_balance(address, alloy::primitives::U256::from(wei)).await?)
    }
}
