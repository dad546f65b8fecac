//! A pool of RPC endpoints behind one alloy provider. Calls go to the first configured endpoint that works; one
//! that fails, or refuses because of a rate limit, is skipped during its backoff. When all are, a call waits until
//! one works again, up to its timeout. The health check is red while no endpoint answers.
//!
//! [`Rpc`] also holds what a daemon's followers, the readers of the contracts' logs, share with each other and with its
//! sender of transactions: the chain's head, the logs of the newest blocks, and the probe that polls for new logs.

mod answer;
mod endpoint;
mod monotonic;
mod pinned;
mod rate_limit;

use std::sync::Arc;
use std::time::{Duration, Instant};

use alloy::providers::{DynProvider, Provider, ProviderBuilder};
use alloy::rpc::client::RpcClient;
use alloy::transports::{TransportError, TransportErrorKind, TransportFut};
use alloy_json_rpc::{RequestPacket, ResponsePacket};
use endpoint::Endpoint;
use iono_telemetry::Check;
use monotonic::MonotonicReads;
pub use pinned::pinned_provider;

use crate::block_scale::STANDARD_BLOCK_TIME;
use crate::heads::Heads;
use crate::logs::LogReader;
use crate::probe::Probe;
use crate::recent_blocks::RecentBlocks;
use crate::{BlockScale, ChainConfig, ChainError};

/// How long a daemon's call waits for an endpoint that works; short, since daemons retry by themselves.
const DAEMON_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a command's call waits for an endpoint that works; longer than a daemon's, since the command fails
/// afterwards.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(10);
/// Wait before a block that no endpoint has is requested again.
const RETRY_DELAY: Duration = Duration::from_millis(300);
/// An endpoint that accepts no connection in this time is taken to be down, so that the call can still try the next one.
const MAX_CONNECT_TIME: Duration = Duration::from_secs(3);
/// An unused connection is closed after this time, before a load balancer drops it without notice.
const MAX_IDLE_TIME: Duration = Duration::from_secs(30);

/// All endpoints of a chain as one; cheap to clone.
#[derive(Clone)]
pub struct Rpc {
    pool: Pool,
    reads: MonotonicReads,
    provider: DynProvider,
    logs: LogReader,
    heads: Arc<Heads>,
    recent_blocks: Arc<RecentBlocks>,
    probe: Arc<Probe>,
    config: Arc<ChainConfig>,
}

impl Rpc {
    /// Makes the pool without a request, so that a daemon can start during an outage. Endpoints of another chain
    /// than `chain_id` are never used.
    ///
    /// # Errors
    /// [`ChainError`] when no HTTP endpoint is configured.
    pub fn connect(config: &ChainConfig, chain_id: u64, check: Check) -> Result<Self, ChainError> {
        let pool = Pool::new(config, chain_id, check, Caller::Daemon)?;
        Ok(Self::over(pool.clone(), config, move |request| Box::pin(pool.clone().send(request))))
    }

    /// [`Rpc::connect`] for a command, which does not retry by itself and reads what it has just changed: calls
    /// wait longer for an endpoint that works, and never return an older state than calls before.
    ///
    /// # Errors
    /// As [`Rpc::connect`].
    pub fn for_command(config: &ChainConfig, chain_id: u64, check: Check) -> Result<Self, ChainError> {
        let pool = Pool::new(config, chain_id, check, Caller::Command)?;
        let reads = MonotonicReads::new(pool.clone());
        let transport = reads.clone();
        let rpc = Self::over(pool, config, move |request| Box::pin(transport.clone().send(request)));
        Ok(Self { reads, ..rpc })
    }

    /// Takes note of the head that a node has just reported. Returns the newest block that a command has seen, which is a
    /// later one if that node lags.
    #[must_use]
    pub fn record_head(&self, head: u64) -> u64 {
        self.reads.record_head(head)
    }

    /// The same endpoints for reads that can wait: they use only a small part of a rate limit.
    pub(crate) fn in_background(&self) -> Self {
        let pool = self.pool.clone();
        let background = Self::over(pool.clone(), &self.config, move |request| {
            Box::pin(pool.clone().send_in_background(request))
        });
        Self { provider: background.provider, logs: background.logs, ..self.clone() }
    }

    /// Builds the provider and its readers over `send`, which passes each request on to the pool.
    fn over(
        pool: Pool,
        config: &ChainConfig,
        send: impl Fn(RequestPacket) -> TransportFut<'static> + Clone + Send + Sync + 'static,
    ) -> Self {
        let reads = MonotonicReads::new(pool.clone());
        let provider = provider_over(send);
        let logs = LogReader::new(provider.clone(), config.max_range);
        let heads = Arc::new(Heads::new(provider.clone(), config));
        let config = Arc::new(config.clone());
        let probe = Arc::new(Probe::new(provider.clone()));
        Self { pool, reads, provider, logs, heads, recent_blocks: Arc::default(), probe, config }
    }

    /// An alloy provider over all endpoints, also for contract instances.
    #[must_use]
    pub fn provider(&self) -> &DynProvider {
        &self.provider
    }

    /// Reads logs in ranges that the endpoints accept.
    #[must_use]
    pub fn logs(&self) -> &LogReader {
        &self.logs
    }

    /// The chain id of the address book.
    #[must_use]
    pub fn chain_id(&self) -> u64 {
        self.pool.chain_id
    }

    /// The pause between the rounds of a task that reads the chain regularly: the longer of `time` and the time of
    /// `blocks` blocks, or just `time` while the block time is unknown. So the task's requests per block are limited on
    /// slow chains too. On a chain with several blocks a second, each of `blocks` counts as two seconds.
    #[must_use]
    pub fn interval(&self, (time, blocks): (Duration, u32)) -> Duration {
        let is_scaled = self.block_scale().is_above_one();
        let block_time = if is_scaled { Some(STANDARD_BLOCK_TIME) } else { self.heads.block_time() };
        time.max(block_time.unwrap_or_default() * blocks)
    }

    /// The time between two blocks; `None` until a follower has seen regular ones.
    #[must_use]
    pub fn block_time(&self) -> Option<Duration> {
        self.heads.fast_block_time().or_else(|| self.heads.block_time())
    }

    /// How many blocks count as one standard block of two seconds, as far as followers have found out.
    #[must_use]
    pub fn block_scale(&self) -> BlockScale {
        self.heads.scale()
    }

    /// Wei for a unit of gas in the newest block, without a tip; `None` unless a follower has read that block lately.
    #[must_use]
    pub fn base_fee(&self) -> Option<u64> {
        self.heads.recent()?.header.base_fee
    }

    /// As [`Rpc::base_fee`], but also that of the block at which idle followers rest on a fast chain. It can be twice
    /// [`MAX_REST`](crate::MAX_REST) old. That is good enough for a provider's prices, and not for a transaction's fee.
    #[must_use]
    pub fn followed_base_fee(&self) -> Option<u64> {
        self.heads.followed()?.header.base_fee
    }

    pub(crate) fn heads(&self) -> &Arc<Heads> {
        &self.heads
    }

    pub(crate) fn recent_blocks(&self) -> &Arc<RecentBlocks> {
        &self.recent_blocks
    }

    pub(crate) fn probe(&self) -> &Arc<Probe> {
        &self.probe
    }

    pub(crate) fn config(&self) -> &ChainConfig {
        &self.config
    }
}

/// Refuses a devnet's clock on another chain, where it would stop services and delete kept volumes early. The offset
/// may still be zero, since it is read again at each use.
///
/// # Errors
/// [`ChainError::ClockOffset`].
pub fn check_clock(chain_id: u64) -> Result<(), ChainError> {
    let is_devnet = iono_time::DEVNET_CHAIN_IDS.contains(&chain_id);
    if iono_time::clock_offset_file().is_some() && !is_devnet {
        return Err(ChainError::ClockOffset(chain_id));
    }
    Ok(())
}

fn is_broadcast(request: &RequestPacket) -> bool {
    request.method_names().any(|method| method == "eth_sendRawTransaction")
}

fn provider_over(
    send: impl Fn(RequestPacket) -> TransportFut<'static> + Clone + Send + Sync + 'static,
) -> DynProvider {
    let client = RpcClient::new(tower::service_fn(send), false);
    ProviderBuilder::new().disable_recommended_fillers().connect_client(client).erased()
}

/// Who waits for a call, which decides how long a failure is retried.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Caller {
    Daemon,
    Command,
}

impl Caller {
    fn timeout(self) -> Duration {
        match self {
            Self::Daemon => DAEMON_TIMEOUT,
            Self::Command => COMMAND_TIMEOUT,
        }
    }
}

/// Why no endpoint has served a request in one round. Both fields are false if all endpoints were in their backoff.
#[derive(Clone, Copy, Default)]
struct FailedRound {
    /// An endpoint gave no usable answer, or refused the request.
    has_failed_endpoint: bool,
    /// An endpoint works, but lacks the requested block.
    has_lagging_endpoint: bool,
}

impl FailedRound {
    /// Whether endpoints were tried, and none of them works.
    fn has_only_failures(self) -> bool {
        self.has_failed_endpoint && !self.has_lagging_endpoint
    }

    fn summary(self) -> &'static str {
        if self.has_lagging_endpoint {
            "no RPC endpoint has this block and its state"
        } else {
            "no RPC endpoint answers"
        }
    }
}

/// The transport of the alloy provider.
#[derive(Clone)]
struct Pool {
    endpoints: Arc<[Endpoint]>,
    chain_id: u64,
    check: Arc<Check>,
    caller: Caller,
}

impl Pool {
    fn new(config: &ChainConfig, chain_id: u64, check: Check, caller: Caller) -> Result<Self, ChainError> {
        check_clock(chain_id)?;
        if config.rpc.is_empty() {
            return Err(ChainError::NoEndpoint);
        }
        let client = iono_http::client_builder()
            .timeout(config.timeout())
            .connect_timeout(config.timeout().min(MAX_CONNECT_TIME))
            .pool_idle_timeout(MAX_IDLE_TIME)
            .build()
            .map_err(|error| ChainError::Client(error.to_string()))?;
        let mut endpoints = Vec::new();
        for url in &config.rpc {
            if !matches!(url.scheme(), "http" | "https") {
                return Err(ChainError::NotHttp(url.to_string()));
            }
            endpoints.push(Endpoint::new(client.clone(), url));
        }
        Ok(Self { endpoints: endpoints.into(), chain_id, check: Arc::new(check), caller })
    }

    /// Whether no endpoint has answered since this process began: then the caller gets an error at once.
    fn never_answered(&self) -> bool {
        self.endpoints.iter().all(|endpoint| !endpoint.has_answered())
    }

    async fn send_in_background(self, request: RequestPacket) -> Result<ResponsePacket, TransportError> {
        // The first endpoint that works, else the one whose backoff ends first.
        if let Some(endpoint) = self.endpoints.iter().min_by_key(|endpoint| endpoint.backoff_until()) {
            endpoint.wait_in_background().await;
        }
        self.send(request).await
    }

    /// Tries the endpoints in rounds, until one serves the request or the next round would begin after the deadline.
    async fn send(self, request: RequestPacket) -> Result<ResponsePacket, TransportError> {
        let mut deadline = Instant::now() + self.caller.timeout();
        let mut rounds = 0;
        let mut last_failure = "waiting before the next attempt".to_owned();
        loop {
            let mut round = FailedRound::default();
            for endpoint in self.endpoints.iter().filter(|endpoint| endpoint.backoff_until().is_none()) {
                // The time in its queue does not count, or a single refusal would fail the last of many requests.
                deadline += endpoint.wait_for_rate_limit().await;
                match endpoint.call(&request, self.chain_id).await {
                    Ok(answer) => {
                        self.check.ok();
                        return Ok(answer);
                    }
                    Err(failure) => {
                        round.has_lagging_endpoint |= failure.is_behind();
                        round.has_failed_endpoint |= !failure.is_behind();
                        last_failure = format!("{}: {}", endpoint.name, failure.message);
                    }
                }
            }
            rounds += 1;
            // A request that hangs until its own timeout would leave a command no time for a second attempt. A
            // transaction that hung may have arrived, and an error of its repetition would look like a refusal. Its sender
            // looks for the receipt instead.
            if rounds == 1 && self.caller == Caller::Command && !is_broadcast(&request) {
                deadline = deadline.max(Instant::now() + COMMAND_TIMEOUT);
            }

            let retry_at = self.next_round_at(round);
            let gives_up = retry_at > deadline || self.never_answered();
            // A single refusal with a short backoff is no outage.
            let is_outage = round.has_only_failures() && (rounds > 1 || gives_up);
            if is_outage {
                self.check.fail(format!("no RPC endpoint answers; the last said {last_failure}"));
            }
            if gives_up {
                return Err(TransportErrorKind::custom_str(&format!("{}; {last_failure}", round.summary())));
            }
            tokio::time::sleep_until(retry_at.into()).await;
        }
    }

    /// When to try again: shortly if an endpoint only lacked the block, and otherwise when the first backoff ends.
    fn next_round_at(&self, round: FailedRound) -> Instant {
        if round.has_lagging_endpoint {
            return Instant::now() + RETRY_DELAY;
        }
        self.endpoints.iter().filter_map(Endpoint::backoff_until).min().unwrap_or_else(Instant::now)
    }
}
