//! What all members of one provider share.

use std::collections::HashMap;
use std::net::IpAddr;
use std::num::NonZeroU32;
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use alloy::primitives::{Address, U256};
use alloy::providers::{DynProvider, Provider as _};
use alloy::signers::local::PrivateKeySigner;
use alloy::sol_types::SolCall;
use anyhow::{Context as _, Result};
use governor::{DefaultKeyedRateLimiter, Quota, RateLimiter};
use iono_bindings::IFunctionBook;
use iono_chain::{Rpc, SendError, Sender};
use iono_host::node::HostNode;
use iono_primitives::LeaseId;
use iono_rounds::Domain;
use iono_telemetry::Shutdown;
use parking_lot::Mutex;
use tokio::sync::Semaphore;

use crate::feed::Feed;
use crate::workload::Workload;

/// How long a gas price is used.
const GAS_PRICE_LIFE: Duration = Duration::from_secs(12);
/// Reveals that open rounds of signed calls may hold, of up to 1 MiB each.
pub(crate) const MAX_REVEALS: usize = 1_024;
/// Unknown budgets that one address may have read from the chain in a second.
const BUDGET_READS: NonZeroU32 = NonZeroU32::new(5).expect("it is not zero");

/// What nodes of functions need of the daemon.
pub struct Parts {
    /// Has the leases.
    pub host: Arc<HostNode>,
    /// Reads the chain.
    pub rpc: Rpc,
    /// Sends with the hot key.
    pub sender: Sender,
    /// The hot key.
    pub key: PrivateKeySigner,
    /// Ends all tasks.
    pub shutdown: Shutdown,
}

pub(crate) struct Context {
    pub(crate) host: Arc<HostNode>,
    pub(crate) rpc: Rpc,
    pub(crate) key: PrivateKeySigner,
    pub(crate) shutdown: Shutdown,
    pub(crate) book: IFunctionBook::IFunctionBookInstance<DynProvider>,
    pub(crate) domain: Domain,
    pub(crate) feed: Feed,
    /// Versions with the same lease share its workload.
    pub(crate) workloads: Mutex<HashMap<LeaseId, Weak<Workload>>>,
    pub(crate) reveals: Arc<Semaphore>,
    pub(crate) budget_reads: DefaultKeyedRateLimiter<IpAddr>,
    sender: Sender,
    gas_price: Mutex<Option<(Instant, u128)>>,
}

impl Context {
    pub(crate) fn new(Parts { host, rpc, sender, key, shutdown }: Parts, book: Address) -> Self {
        Self {
            book: IFunctionBook::new(book, rpc.provider().clone()),
            domain: Domain::new(rpc.chain_id(), book),
            feed: Feed::default(),
            workloads: Mutex::default(),
            reveals: Arc::new(Semaphore::new(MAX_REVEALS)),
            budget_reads: RateLimiter::keyed(Quota::per_second(BUDGET_READS)),
            gas_price: Mutex::default(),
            host,
            rpc,
            key,
            shutdown,
            sender,
        }
    }

    /// Unix seconds by this machine, or by the chain if that is ahead.
    pub(crate) fn now(&self) -> u64 {
        iono_identity::unix_now().max(self.feed.head().timestamp)
    }

    /// Runs a task until it ends or the daemon does.
    pub(crate) fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        let token = self.shutdown.token();
        self.shutdown
            .spawn("functions", async move { token.run_until_cancelled(task).await.unwrap_or_default() });
    }

    /// Sends a call once for `key`, and again if that has failed. It is simulated first.
    pub(crate) async fn send(&self, key: &str, to: Address, call: impl SolCall) -> Result<(), SendError> {
        let key = format!("function:{key}");
        let sent = self.sender.submit_again(&key, to, call.abi_encode().into()).await;
        if sent.is_err() {
            self.sender.forget(&key).await?;
        }
        sent.map(drop)
    }

    /// What gas costs now, in a payment token.
    pub(crate) async fn gas_cost(&self, gas: u64, token: u16) -> Result<U256> {
        let known = self.gas_price.lock().filter(|(at, _)| at.elapsed() < GAS_PRICE_LIFE);
        let price = match known {
            Some((_, price)) => price,
            None => {
                let price = self.rpc.provider().get_gas_price().await?;
                self.gas_price.lock().insert((Instant::now(), price)).1
            }
        };
        self.value_of(U256::from(gas) * U256::from(price), token)
    }

    /// What wei are worth in a payment token, by `functions.native_price`.
    pub(crate) fn value_of(&self, wei: U256, token: u16) -> Result<U256> {
        let dollars =
            wei.saturating_mul(self.host.config().functions.native_price.0) / U256::from(10_u64.pow(18));
        self.in_token(dollars, token)
    }

    /// Of 1e-18 dollars.
    pub(crate) fn in_token(&self, dollars: U256, token: u16) -> Result<U256> {
        let word =
            self.host.view().tokens.get(usize::from(token)).copied().context("the token is not known yet")?;
        let units = dollars.saturating_mul(U256::from(10).pow(U256::from(word.decimals)));
        Ok(units / (U256::from(word.price.max(1)) * U256::from(10_u64.pow(10))))
    }
}
