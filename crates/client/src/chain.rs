//! Access to the chain: a connected RPC, the contracts of the address book, and log queries.

use std::path::Path;
use std::time::Duration;

use alloy::eips::BlockId;
use alloy::primitives::{Address, B256, U256};
use alloy::providers::{DynProvider, Provider as _, ProviderBuilder};
use alloy::rpc::types::{Filter, Log};
use alloy::sol_types::{SolCall, SolEvent};
use iono_bindings::{
    AddressBook, IArbiter, IEscrow, IFoundationDelegation, ILeaseAccess, ILeaseBook, IMatchPolicy,
    IOrderBook, IPaymentTokens, IProviderRegistry, IStakingManager, OrderWords, errors, view_range,
};
use iono_chain::{ChainConfig, LogReader, Rpc};
use iono_primitives::with_causes;
use iono_telemetry::Health;
use url::Url;

use crate::error::{Error, ErrorContext, ErrorKind, Result};

/// How long one RPC URL may take to answer before the next is tried.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// Widest range of one log query; narrowed when the RPC refuses it.
const LOG_RANGE: u64 = 500_000;
/// Largest number of blocks in which an order takes bids.
const MAX_BID_WINDOW: u64 = 256;
/// Number of records, such as providers, that are read at the same time.
pub const CONCURRENT_READS: usize = 16;
/// Poll interval of transactions that the node itself signs.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// A connected chain.
#[derive(Clone)]
pub struct Chain {
    /// The connection.
    pub rpc: DynProvider,
    /// The first URL in use. It may contain a key: see [`redacted`].
    pub url: Url,
    /// Addresses of the contracts.
    pub book: AddressBook,
    /// Reads logs in ranges that the RPC accepts.
    pub logs: LogReader,
}

impl Chain {
    /// Connects to the address book's chain. All HTTP URLs are used together, and each replaces another that
    /// fails; without an HTTP URL, the first URL that answers is used.
    pub async fn connect(urls: &[Url], book: AddressBook) -> Result<Self> {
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
        if rpc.provider().get_chain_id().await.is_err() {
            return Err(connection_failure(urls, &book).await);
        }
        rpc.provider().client().set_poll_interval(POLL_INTERVAL);
        Ok(Self { rpc: rpc.provider().clone(), url, logs: rpc.logs().clone(), book })
    }

    async fn connect_websocket(urls: &[Url], book: AddressBook) -> Result<Self> {
        for url in urls {
            if let Ok((rpc, id)) = connect(url).await
                && id == book.chain_id
            {
                let logs = LogReader::new(rpc.clone(), LOG_RANGE);
                return Ok(Self { rpc, url: url.clone(), logs, book });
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

    /// The newest block's number.
    pub async fn block_number(&self) -> Result<u64> {
        self.rpc.get_block_number().await.or_fail(ErrorKind::Rpc, "cannot read the block number")
    }

    /// The newest block's number and its time in unix seconds. Leases end by this clock.
    pub async fn head(&self) -> Result<(u64, u64)> {
        self.block(BlockId::latest()).await
    }

    /// A block's time in unix seconds.
    pub async fn time_of(&self, block: u64) -> Result<u64> {
        Ok(self.block(block.into()).await?.1)
    }

    /// A block's number and time.
    async fn block(&self, id: BlockId) -> Result<(u64, u64)> {
        let block =
            self.rpc.get_block(id).await.or_fail(ErrorKind::Rpc, format_args!("cannot read block {id}"))?;
        let block = block.ok_or_else(|| Error::new(ErrorKind::Rpc, format!("the RPC has no block {id}")))?;
        Ok((block.header.number, block.header.timestamp))
    }

    /// All events `E` of a contract from block `from` on, filtered by up to three indexed values.
    pub async fn events<E: SolEvent>(
        &self,
        contract: Address,
        topics: [Option<B256>; 3],
        from: u64,
    ) -> Result<Vec<(E, Log)>> {
        let mut filter = Filter::new().address(contract).event_signature(E::SIGNATURE_HASH);
        let [first, second, third] = topics;
        if let Some(topic) = first {
            filter = filter.topic1(topic);
        }
        if let Some(topic) = second {
            filter = filter.topic2(topic);
        }
        if let Some(topic) = third {
            filter = filter.topic3(topic);
        }
        self.read_events(filter, from).await
    }

    /// All events `E` of a contract whose first indexed value is one of these.
    pub async fn events_of<E: SolEvent>(&self, contract: Address, first: Vec<B256>) -> Result<Vec<(E, Log)>> {
        let filter = Filter::new().address(contract).event_signature(E::SIGNATURE_HASH).topic1(first);
        self.read_events(filter, self.book.start_block).await
    }

    async fn read_events<E: SolEvent>(&self, filter: Filter, from: u64) -> Result<Vec<(E, Log)>> {
        let logs = self.read_logs(filter, from).await?;
        let decode = |log: Log| {
            let decoded = E::decode_log(&log.inner)
                .or_fail(ErrorKind::Rpc, format_args!("the RPC returned a malformed {}", E::SIGNATURE))?;
            Ok((decoded.data, log))
        };
        logs.into_iter().map(decode).collect()
    }

    /// All logs of a contract since it was deployed.
    pub async fn logs(&self, contract: Address) -> Result<Vec<Log>> {
        self.read_logs(Filter::new().address(contract), self.book.start_block).await
    }

    /// Logs from block `from` on, read in ranges that the RPC accepts.
    async fn read_logs(&self, filter: Filter, from: u64) -> Result<Vec<Log>> {
        let head = self.block_number().await?;
        self.logs.read(&filter, from, head).await.or_fail(ErrorKind::Rpc, "cannot read the chain's logs")
    }

    /// All matching events. An order or lease is searched from its order's block on, everything else since the
    /// contracts were deployed.
    pub async fn all_events<E: SolEvent>(
        &self,
        contract: Address,
        topics: [Option<B256>; 3],
    ) -> Result<Vec<(E, Log)>> {
        let order = topics[0].filter(|_| [self.book.order_book, self.book.lease_book].contains(&contract));
        let from = match order {
            Some(order) => self.block_before_order(order.into()).await?,
            None => self.book.start_block,
        };
        self.events(contract, topics, from).await
    }

    /// A block shortly before an order was created.
    async fn block_before_order(&self, order: U256) -> Result<u64> {
        let words = self.order_book().orderWords(order).call().await.or_call("cannot read the order")?;
        let closed = OrderWords::read([words.word0, words.word1]).close_block;
        Ok(closed.saturating_sub(MAX_BID_WINDOW).max(self.book.start_block))
    }

    /// Calls a view function with each number from 1 to `last`; returns the first `N` words of each answer.
    pub async fn view_each<C: SolCall, const N: usize>(
        &self,
        contract: Address,
        last: U256,
    ) -> Result<Vec<[U256; N]>> {
        let last = last.saturating_to();
        view_range::<C, N>(&self.rpc, contract, 1, last, BlockId::latest())
            .await
            .or_fail(ErrorKind::Rpc, "cannot read the contracts")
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
        provider.client().set_poll_interval(POLL_INTERVAL);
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
        | "ERC20InsufficientBalance" => ErrorKind::Funds,
        "Escrow_UnknownWallet" | "ProviderRegistry_UnknownProvider" | "ProviderRegistry_UnknownProposal" => {
            ErrorKind::NotFound
        }
        _ => ErrorKind::Refused,
    };
    let failure = Error::new(kind, format!("{doing}: {} [{}]", explained.what, explained.code));
    if explained.hint.is_empty() { failure } else { failure.hint(&explained.hint) }
}

/// Turns a view call's error into an [`Error`].
pub trait CallContext<T> {
    /// `doing` says what failed.
    fn or_call(self, doing: &str) -> Result<T>;

    /// For a function that contracts of earlier releases lack. `feature` follows "has no".
    fn or_lacking(self, feature: &str) -> Result<T>
    where
        Self: Sized,
    {
        self.or_call(&format!("cannot read the {feature}")).map_err(|error| match error.kind {
            ErrorKind::Refused => Error::new(ErrorKind::Setup, format!("this market has no {feature}"))
                .hint("its contracts are of an earlier release; docs/security.md says what that means"),
            _ => error,
        })
    }
}

impl<T> CallContext<T> for std::result::Result<T, alloy::contract::Error> {
    fn or_call(self, doing: &str) -> Result<T> {
        self.map_err(|error| call_failure(doing, &error))
    }
}
