//! Access to the chain: a connected RPC, the contracts of the address book, their state and their events.
//!
//! The *address book* is the file with the addresses of one market's contracts. A market can be launched in *stages*,
//! groups of contracts that governance adds later. The *head* is the newest block.

mod block_ranges;
mod cache;
mod events;
mod gas;
mod history;
mod receipts;
mod rpc_cost;
mod transactions;
mod transport;
mod views;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use alloy::eips::BlockId;
use alloy::primitives::{B256, U256};
use alloy::providers::{DynProvider, Provider as _, ProviderBuilder};
use futures::future::try_join_all;
use iono_bindings::{
    AddressBook, IArbiter, IEscrow, IFoundationDelegation, ILeaseAccess, ILeaseBook, IMatchPolicy,
    IOrderBook, IPaymentTokens, IProviderRegistry, IStakingManager, errors,
};
use iono_chain::{ChainConfig, LogReader, Rpc, pinned_provider};
pub use iono_chain::{GasCosts, GasUse};
use iono_error::{Error, ErrorCode, ErrorContext, ErrorKind, Result};
use iono_primitives::with_causes;
use iono_telemetry::Health;
use parking_lot::Mutex;
use url::Url;

pub use self::block_ranges::BlockRanges;
use self::cache::Cache;
pub use self::events::{creation_blocks, filter};
use self::gas::SlotMeasurement;
pub use self::history::{History, Limit, LogQuery};
pub use self::receipts::{Mention, PaidTransaction};
pub use self::rpc_cost::RpcCost;
pub use self::transactions::{SentHash, SentNotes};
use self::transport::{with_cached_calls, with_counted_requests};
pub use self::views::Matches;

/// How long one RPC URL may take to answer before the next is tried.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// Widest range of one log query; narrowed when the RPC refuses it.
const LOG_RANGE: u64 = 500_000;
/// Number of records, such as providers, that are read at the same time.
pub const CONCURRENT_READS: usize = 16;
/// Poll interval of transactions that the node itself signs.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// A connected chain.
#[derive(Clone)]
pub struct Chain {
    /// The connection to the chain's RPC.
    pub rpc: DynProvider,
    /// The first URL in use. It may contain a key: see [`redacted`].
    pub url: Url,
    /// Addresses of the contracts.
    pub book: AddressBook,
    /// Reads logs in ranges that the RPC accepts.
    pub logs: LogReader,
    /// The endpoints behind `rpc`; `None` for a WebSocket.
    endpoints: Option<Arc<Rpc>>,
    /// The block that a [snapshot](Chain::snapshot) reads; `None` for a chain that reads the newest one.
    fixed_head: Option<FixedHead>,
    /// The files with the results of long reads; `None` until [`Chain::cache_in`] names a folder.
    cache: Option<Arc<Cache>>,
    /// The latest measurement of the gas that filling a new storage slot takes.
    slot_measurement: Arc<Mutex<Option<SlotMeasurement>>>,
    on_progress: Arc<dyn Fn(Progress) + Send + Sync>,
}

/// The head of a snapshot.
#[derive(Clone, Copy)]
struct FixedHead {
    number: u64,
    /// Unix seconds.
    time: u64,
}

/// How far a long read is: in blocks, or in records if their number is unknown.
#[derive(Debug, Clone, Copy)]
pub struct Progress {
    /// The blocks or records that are read so far.
    pub done: u64,
    /// The number of blocks to read, if it is known.
    pub total: Option<u64>,
    /// Whether this is the first report of that read.
    pub is_first: bool,
}

impl Chain {
    /// Connects to the address book's chain. All HTTP URLs are used together, and each replaces another that
    /// fails; without an HTTP URL, the first URL that answers is used.
    /// The book gets the stages that governance has added since it was written.
    pub async fn connect(urls: &[Url], book: AddressBook) -> Result<Self> {
        // The box keeps a handshake's state out of every future that connects at its first use.
        let mut chain = Box::pin(Self::open(urls, book)).await?;
        let added = chain.book.add_installed_stages(&chain.rpc).await;
        added.or_fail(ErrorKind::Rpc, "cannot look for the market's stages")?;
        Ok(chain)
    }

    async fn open(urls: &[Url], book: AddressBook) -> Result<Self> {
        // rustls panics at first use when two crypto providers are linked in. The program's own choice stays.
        let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
        let http: Vec<Url> =
            urls.iter().filter(|url| matches!(url.scheme(), "http" | "https")).cloned().collect();
        let Some(url) = http.first().cloned() else { return Self::connect_websocket(urls, book).await };
        let config =
            ChainConfig { rpc: http, max_range: LOG_RANGE, ..ChainConfig::new(url.clone(), "".into()) };
        let check = Health::default().check("rpc");
        let rpc = Rpc::for_command(&config, book.chain_id, check)
            .or_fail(ErrorKind::Setup, "cannot connect to the chain")?;
        // Any request would test the connection and the chain's id. This one is chosen because the first read of state
        // needs the newest block's number anyway.
        let Ok(head) = rpc.provider().get_block_number().await else {
            return Err(connection_failure(urls, &book).await);
        };
        let mut chain = Self::new(rpc.provider(), url, book);
        chain.endpoints = Some(Arc::new(rpc));
        chain.record_head(head);
        Ok(chain)
    }

    fn new(connection: &DynProvider, url: Url, book: AddressBook) -> Self {
        let rpc = with_counted_requests(connection);
        rpc.client().set_poll_interval(POLL_INTERVAL);
        let logs = LogReader::new(rpc.clone(), LOG_RANGE);
        Self {
            rpc,
            url,
            book,
            logs,
            endpoints: None,
            fixed_head: None,
            cache: None,
            slot_measurement: Arc::default(),
            on_progress: Arc::new(drop),
        }
    }

    /// The chain as it is in its newest block, which stays the head of the result. Amounts that are added or compared
    /// are read from one snapshot, or a payment between two reads would count twice or not at all. A call that is
    /// repeated on a snapshot takes no further request.
    ///
    /// Nodes keep the state of about 128 blocks, which are 25 seconds on Base. So a snapshot is for one answer, and not for
    /// sending.
    pub async fn snapshot(&self) -> Result<Arc<Self>> {
        if self.fixed_head.is_some() {
            return Ok(Arc::new(self.clone()));
        }
        let (head, time) = self.head().await?;
        let block = self.record_head(head);
        let rpc = with_cached_calls(&pinned_provider(self.rpc.clone(), block));
        Ok(Arc::new(Self { rpc, fixed_head: Some(FixedHead { number: block, time }), ..self.clone() }))
    }

    /// Caches long reads in `folder`. `urls` are the RPCs in use, and each set of RPCs has files of its own.
    #[doc(hidden)]
    pub fn cache_in(&mut self, folder: PathBuf, urls: Vec<Url>) {
        self.cache = Some(Arc::new(Cache::new(folder, self.rpc.clone(), urls)));
    }

    #[doc(hidden)]
    pub fn on_progress(&mut self, handler: impl Fn(Progress) + Send + Sync + 'static) {
        self.on_progress = Arc::new(handler);
    }

    async fn connect_websocket(urls: &[Url], book: AddressBook) -> Result<Self> {
        iono_chain::check_clock(book.chain_id).or_fail(ErrorKind::Setup, "cannot connect to the chain")?;
        for url in urls {
            if let Ok((rpc, id)) = connect(url).await
                && id == book.chain_id
            {
                return Ok(Self::new(&rpc, url.clone(), book));
            }
        }
        Err(connection_failure(urls, &book).await)
    }

    /// The contract that holds tenants' funds.
    pub fn escrow(&self) -> IEscrow::IEscrowInstance<DynProvider> {
        IEscrow::new(self.book.escrow, self.rpc.clone())
    }

    /// The contract of orders and bids.
    pub fn order_book(&self) -> IOrderBook::IOrderBookInstance<DynProvider> {
        IOrderBook::new(self.book.order_book, self.rpc.clone())
    }

    /// The contract of leases.
    pub fn lease_book(&self) -> ILeaseBook::ILeaseBookInstance<DynProvider> {
        ILeaseBook::new(self.book.lease_book, self.rpc.clone())
    }

    /// The contract of payment tokens and the market's terms.
    pub fn tokens(&self) -> IPaymentTokens::IPaymentTokensInstance<DynProvider> {
        IPaymentTokens::new(self.book.payment_tokens, self.rpc.clone())
    }

    /// The registry of providers.
    pub fn registry(&self) -> IProviderRegistry::IProviderRegistryInstance<DynProvider> {
        IProviderRegistry::new(self.book.provider_registry, self.rpc.clone())
    }

    /// The contract of providers' stakes.
    pub fn staking(&self) -> IStakingManager::IStakingManagerInstance<DynProvider> {
        IStakingManager::new(self.book.staking_manager, self.rpc.clone())
    }

    /// The contract of the foundation's delegations.
    pub fn foundation(&self) -> Result<IFoundationDelegation::IFoundationDelegationInstance<DynProvider>> {
        let at = self.book.foundation_delegation.ok_or_else(|| {
            Error::new(
                ErrorKind::Setup,
                "the address book names no contract for the foundation's delegations",
            )
            .hint("`iono admin deploy` adds what is missing and writes the book anew")
        })?;
        Ok(IFoundationDelegation::new(at, self.rpc.clone()))
    }

    /// The contract through which judges act.
    pub fn arbiter(&self) -> Result<IArbiter::IArbiterInstance<DynProvider>> {
        let at = self.book.arbiter.ok_or_else(|| {
            Error::new(
                ErrorKind::Setup,
                "this market was deployed without an arbiter: nobody judges its providers",
            )
        })?;
        Ok(IArbiter::new(at, self.rpc.clone()))
    }

    /// The contract with the weights by which bids are scored.
    pub fn policies(&self) -> IMatchPolicy::IMatchPolicyInstance<DynProvider> {
        IMatchPolicy::new(self.book.match_policy, self.rpc.clone())
    }

    /// The contract of rights to a wallet's leases.
    pub fn access(&self) -> ILeaseAccess::ILeaseAccessInstance<DynProvider> {
        ILeaseAccess::new(self.book.lease_access, self.rpc.clone())
    }

    /// Checks that all contracts of the address book exist. A restarted devnet has the same chain id, but not the
    /// contracts of the old address book.
    pub async fn require_contracts(&self) -> Result<()> {
        let contracts = self.book.contracts();
        let reads = contracts.iter().map(|(_, address)| self.rpc.get_code_at(*address).into_future());
        let codes = try_join_all(reads).await.or_fail(ErrorKind::Rpc, "cannot look for the contracts")?;
        for ((name, address), code) in contracts.iter().zip(codes) {
            // The book reserves addresses for the stages that the market lacks, and those rightly have no code.
            if code.is_empty() && self.book.require_stage_of(*address).is_ok() {
                let why =
                    format!("the chain has no contract at {address}, which the address book calls {name}");
                return Err(Error::new(ErrorKind::Setup, why)
                    .hint("deploy again with `iono admin deploy`, or use the address book of this chain"));
            }
        }
        Ok(())
    }

    /// Checks the start block of the address book against the chain. Returns whether it had to be corrected.
    pub async fn verify_start_block(&mut self) -> bool {
        iono_slots::verify_start_block(&self.rpc, &self.logs, &mut self.book).await
    }

    /// The newest block's number. Later reads show at least the state of that block.
    pub async fn block_number(&self) -> Result<u64> {
        if let Some(FixedHead { number, .. }) = self.fixed_head {
            return Ok(number);
        }
        let number =
            self.rpc.get_block_number().await.or_fail(ErrorKind::Rpc, "cannot read the block number")?;
        self.record_head(number);
        Ok(number)
    }

    /// The newest block's number and its time in unix seconds. Leases end by this clock. Later reads show at least the state
    /// of that block.
    pub async fn head(&self) -> Result<(u64, u64)> {
        if let Some(FixedHead { number, time }) = self.fixed_head {
            return Ok((number, time));
        }
        let (number, time) = self.block(BlockId::latest()).await?;
        self.record_head(number);
        Ok((number, time))
    }

    /// Tells the endpoints of a head that was just read, so that the next reads need not request it. Returns the newest
    /// block that any node has reported, which is later than `head` if the node that answered lags.
    fn record_head(&self, head: u64) -> u64 {
        self.endpoints.as_ref().map_or(head, |endpoints| endpoints.record_head(head))
    }

    /// A block's time in unix seconds.
    pub async fn time_of(&self, block: u64) -> Result<u64> {
        let (_, time) = self.block(block.into()).await?;
        Ok(time)
    }

    /// A block's number and time.
    async fn block(&self, id: BlockId) -> Result<(u64, u64)> {
        let block =
            self.rpc.get_block(id).await.or_fail(ErrorKind::Rpc, format_args!("cannot read block {id}"))?;
        let block = block.ok_or_else(|| Error::new(ErrorKind::Rpc, format!("the RPC has no block {id}")))?;
        Ok((block.header.number, block.header.timestamp))
    }
}

/// Reads the file with the addresses of a market's contracts.
pub fn load_book(path: impl AsRef<Path>) -> Result<AddressBook> {
    AddressBook::load(path.as_ref()).map_err(|error| {
        Error::new(ErrorKind::Setup, with_causes(&error)).hint("`iono init` names the address book")
    })
}

/// An id as an event topic.
pub fn topic(id: u64) -> Option<B256> {
    Some(B256::from(U256::from(id)))
}

/// Connects to one URL; returns the provider and its chain id.
async fn connect(url: &Url) -> std::result::Result<(DynProvider, u64), String> {
    let connected = async {
        let provider = ProviderBuilder::new().connect(url.as_str()).await?;
        let id = provider.get_chain_id().await?;
        Ok::<_, alloy::transports::TransportError>((provider.erased(), id))
    };
    match tokio::time::timeout(CONNECT_TIMEOUT, connected).await {
        Ok(connected) => connected.map_err(|error| with_causes(&error)),
        Err(_) => Err(format!("no answer within {}", humantime::format_duration(CONNECT_TIMEOUT))),
    }
}

/// A URL without the parts that may contain a key: user, path and query.
pub fn redacted(url: &Url) -> String {
    let port = url.port().map(|port| format!(":{port}")).unwrap_or_default();
    format!("{}://{}{port}", url.scheme(), url.host_str().unwrap_or_default())
}

/// The failure when no URL can be used, with the problem of each.
async fn connection_failure(urls: &[Url], book: &AddressBook) -> Error {
    let mut problems = Vec::new();
    for url in urls {
        let name = redacted(url);
        match connect(url).await {
            Ok((_, id)) => match book.check_chain(id) {
                Err(error) => return Error::new(ErrorKind::Setup, error),
                Ok(()) => problems.push(format!("{name}: it answers now and did not before")),
            },
            // Connection errors contain the full URL.
            Err(problem) => problems.push(format!("{name}: {}", problem.replace(url.as_str(), &name))),
        }
    }
    Error::new(ErrorKind::Rpc, format!("no RPC answers ({})", problems.join("; ")))
        .hint("is the chain running? --rpc names another one for this command")
}

/// The failure of a view call: a revert is explained, anything else is an RPC error.
pub fn call_failure(doing: &str, error: &alloy::contract::Error) -> Error {
    match errors::revert_from_call(error) {
        Some(explained) => revert_failure(doing, &explained),
        None => Error::new(ErrorKind::Rpc, format!("{doing}: {}", with_causes(error))),
    }
}

/// Explains a revert. Missing funds and unknown records have exit codes of their own.
pub fn revert_failure(doing: &str, explained: &errors::DecodedRevert) -> Error {
    let kind = match explained.code.as_str() {
        "Escrow_Insufficient"
        | "OrderBook_BelowMinimumDeposit"
        | "OrderBook_BeyondBracket"
        | "LeaseBook_BeyondBracket"
        | "SpendingKey_OverLimit"
        | "UsageBook_Insufficient"
        | "ERC20InsufficientBalance" => ErrorKind::Funds,
        "Escrow_UnknownWallet" | "ProviderRegistry_UnknownProvider" | "ProviderRegistry_UnknownProposal" => {
            ErrorKind::NotFound
        }
        _ => ErrorKind::Refused,
    };
    let code = ErrorCode::from_name(&explained.code);
    let failure = Error::with_code(kind, format!("{doing}: {}", explained.what), code);
    if explained.hint.is_empty() { failure } else { failure.hint(&explained.hint) }
}

/// Turns a view call's error into an [`Error`].
pub trait CallContext<T> {
    /// Converts the error, with a message that begins with `doing`, which says what failed.
    fn or_call(self, doing: &str) -> Result<T>;

    /// Converts the error of a function that contracts of earlier releases lack. A revert becomes "this market has no
    /// `feature`".
    fn or_lacking(self, feature: &str) -> Result<T>
    where
        Self: Sized,
    {
        self.or_call(&format!("cannot read the {feature}")).map_err(|error| match error.kind {
            ErrorKind::Refused => Error::new(ErrorKind::Setup, format!("this market has no {feature}")).hint(
                "its contracts are of an earlier release; docs/reference/compatibility.md says what that means",
            ),
            _ => error,
        })
    }
}

impl<T> CallContext<T> for std::result::Result<T, alloy::contract::Error> {
    fn or_call(self, doing: &str) -> Result<T> {
        self.map_err(|error| call_failure(doing, &error))
    }
}
