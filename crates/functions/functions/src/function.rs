//! Finds functions and reads their versions.
//!
//! A *version* is a function's code, nodes and prices as its owner has published them. Its *record* in `FunctionBook`
//! has the terms and the nodes. Its *definition*, which says what runs and how, is in the log of the publication. A
//! function's `current` version takes calls, `next` waits for its nodes or its delay, and `latest` was published last.

use alloy::primitives::{Address, B256, keccak256};
use alloy::providers::DynProvider;
use alloy::sol_types::{SolCall, SolEvent, SolValue as _};
use iono_bindings::{FunctionInfo, FunctionVersion, IFunctionBook, Stage};
use iono_client::chain::CallContext as _;
use iono_client::token::Token;
use iono_client::tx::Step;
use iono_client::{Client, Error, ErrorKind, Result};
use iono_function_protocol::contract;
use iono_function_protocol::definition::FullDefinition;
use iono_function_protocol::split::Split;
use iono_rounds::Domain;

use crate::project::check_name;

/// The functions of a market, for a client's account.
#[derive(Clone)]
pub struct Functions {
    pub(crate) client: Client,
    pub(crate) book: IFunctionBook::IFunctionBookInstance<DynProvider>,
    /// The owner's wish that the nodes' leases renew, as set by [`Functions::renewing`].
    pub(crate) renewal: Option<NodeRenewal>,
}

/// A function as it was when it was read.
#[derive(Clone)]
pub struct Function {
    pub(crate) functions: Functions,
    /// The id by which contracts call the function.
    pub id: B256,
    /// The function's record in `FunctionBook`.
    pub info: FunctionInfo,
    /// The token in which the function is paid.
    pub token: Token,
}

/// A version with its definition.
#[derive(Debug, Clone)]
pub(crate) struct Version {
    pub(crate) id: B256,
    pub(crate) record: FunctionVersion,
    pub(crate) definition: FullDefinition,
}

/// An event with the number of its block.
pub(crate) struct Logged<E> {
    pub(crate) event: E,
    pub(crate) block: u64,
}

impl Functions {
    /// The functions of the client's market. Fails if the market has no contract for them.
    pub fn of(client: &Client) -> Result<Self> {
        client.chain().book.require(Stage::Functions)?;
        let at = client.chain().book.function_book.ok_or_else(|| {
            Error::new(ErrorKind::Setup, "functions are unavailable: the address book names no FunctionBook")
                .hint("the market's deployer adds it with `iono admin deploy`, which writes the book anew")
        })?;
        Ok(Self {
            client: client.clone(),
            book: IFunctionBook::new(at, client.chain().rpc.clone()),
            renewal: None,
        })
    }

    /// Finds a function by its id, by `OWNER/NAME`, or by `NAME` if it is the account's own.
    pub async fn find(&self, text: &str) -> Result<Function> {
        let id = self.id_of_text(text.trim()).await?;
        self.read(id).await?.ok_or_else(|| {
            Error::new(ErrorKind::NotFound, format!("there is no function {text}"))
                .hint("`iono fn show` lists yours; another account's is OWNER/NAME")
        })
    }

    async fn id_of_text(&self, text: &str) -> Result<B256> {
        if let Ok(id) = text.parse() {
            return Ok(id);
        }
        let Some((owner, name)) = text.split_once('/') else {
            return Ok(id_of(self.client.address().await?, &check_name(text)?));
        };
        let no_address = |_| Error::new(ErrorKind::Usage, format!("`{owner}` is no address"));
        Ok(id_of(owner.parse().map_err(no_address)?, &check_name(name)?))
    }

    /// The account's functions, oldest first.
    pub async fn own(&self) -> Result<Vec<Function>> {
        let owner = self.client.address().await?;
        let mut all = Vec::new();
        for name in self.book.namesOf(owner).call().await.or_call("cannot list the functions")? {
            all.extend(self.read(keccak256((owner, name).abi_encode())).await?);
        }
        Ok(all)
    }

    pub(crate) async fn read(&self, id: B256) -> Result<Option<Function>> {
        let info = self.book.functionOf(id).call().await.or_call("cannot read the function")?;
        if info.owner.is_zero() {
            return Ok(None);
        }
        let token = self.client.tokens().await?.by_id(info.token)?.clone();
        Ok(Some(Function { functions: self.clone(), id, info, token }))
    }

    /// The split of call fees for the versions that this block has published.
    pub(crate) async fn split_at(&self, block: u64, token: u16) -> Result<Split> {
        let chain = self.client.chain();
        Split::read(&chain.rpc, &chain.book, block, token).await
    }

    pub(crate) async fn split_of_new_version(&self, token: u16) -> Result<Split> {
        let next_block = self.client.chain().block_number().await? + 1;
        self.split_at(next_block, token).await
    }

    pub(crate) fn domain(&self) -> Domain {
        Domain::new(self.client.chain().book.chain_id, *self.book.address())
    }

    /// A transaction to `FunctionBook`.
    pub(crate) fn step(&self, name: &'static str, doing: impl Into<String>, call: &impl SolCall) -> Step {
        Step::new(name, doing, *self.book.address(), call)
    }
}

impl Function {
    /// The address of the `FunctionBook` at which contracts call the function.
    #[must_use]
    pub fn book_address(&self) -> Address {
        *self.functions.book.address()
    }

    /// The function's name. Strangers choose theirs, so it is escaped.
    #[must_use]
    pub fn name(&self) -> String {
        String::from_utf8_lossy(self.info.name.as_slice()).trim_end_matches('\0').escape_debug().to_string()
    }

    /// The leases of its latest version.
    pub async fn leases(&self) -> Result<Vec<u64>> {
        Ok(self.record(self.info.latest).await?.nodes.iter().map(|node| node.lease).collect())
    }

    /// The id of its current version, or else of its latest, with the published definition and the nodes' providers.
    pub async fn published(&self) -> Result<(B256, Vec<u8>, Vec<u32>)> {
        let id = self.shown_version();
        let record = self.version(id).await?.record;
        let definition = self.definition_bytes(id, &record).await?;
        Ok((id, definition, record.nodes.iter().map(|node| node.provider).collect()))
    }

    /// Whether it has neither a current version nor one that waits to start.
    pub(crate) fn is_closed(&self) -> bool {
        self.info.current.is_zero() && self.info.next.is_zero()
    }

    /// The current version, or else the latest.
    pub(crate) fn shown_version(&self) -> B256 {
        if self.info.current.is_zero() { self.info.latest } else { self.info.current }
    }

    pub(crate) fn client(&self) -> &Client {
        &self.functions.client
    }

    /// Reads the function from the chain again.
    pub(crate) async fn reload(&self) -> Result<Self> {
        let info =
            self.functions.book.functionOf(self.id).call().await.or_call("cannot read the function")?;
        Ok(Self { info, ..self.clone() })
    }

    /// A version's record. That of a version which does not exist is empty.
    pub(crate) async fn record(&self, version: B256) -> Result<FunctionVersion> {
        self.functions.book.versionOf(version).call().await.or_call("cannot read the function's version")
    }

    pub(crate) async fn version(&self, id: B256) -> Result<Version> {
        if id.is_zero() {
            return Err(Error::new(
                ErrorKind::Refused,
                format!("the function {} takes no calls", self.name()),
            )
            .hint("its owner starts it with `iono fn deploy`"));
        }
        let record = self.record(id).await?;
        let bytes = self.definition_bytes(id, &record).await?;
        let definition = FullDefinition::decode(&bytes).map_err(|why| Error::new(ErrorKind::Refused, why))?;
        Ok(Version { id, record, definition })
    }

    async fn definition_bytes(&self, id: B256, record: &FunctionVersion) -> Result<Vec<u8>> {
        contract::published(&self.client().chain().logs, *self.functions.book.address(), id, record).await
    }

    /// The function's events of type `E` from a block on. `second_topic` selects by their second indexed field.
    pub(crate) async fn events<E: SolEvent>(
        &self,
        second_topic: Option<B256>,
        from_block: u64,
    ) -> Result<Vec<Logged<E>>> {
        let book = *self.functions.book.address();
        let topics = [Some(self.id), second_topic, None];
        let events = self.client().chain().events::<E>(book, topics, from_block).await?;
        Ok(events
            .into_iter()
            .map(|(event, log)| Logged { event, block: log.block_number.unwrap_or_default() })
            .collect())
    }

    /// Whether the latest version takes calls from this account or contract.
    pub async fn admits(&self, caller: Address) -> Result<bool> {
        if !self.record(self.info.latest).await?.terms.allowedOnly {
            return Ok(true);
        }
        self.functions.book.isAllowed(self.id, caller).call().await.or_call("cannot read who may call")
    }

    pub(crate) async fn require_owner(&self) -> Result<()> {
        if self.client().address().await? == self.info.owner {
            return Ok(());
        }
        Err(Error::new(ErrorKind::Refused, format!("{} owns this function", self.info.owner))
            .hint("use that key"))
    }
}

/// A checked name as the contract stores it.
pub(crate) fn name_word(name: &str) -> B256 {
    B256::right_padding_from(name.as_bytes())
}

pub(crate) fn id_of(owner: Address, name: &str) -> B256 {
    keccak256((owner, name_word(name)).abi_encode())
}

/// The owner's wish that a function's nodes renew, for [`Functions::renewing`].
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct NodeRenewal {
    /// The whole tokens up to which the wallet of the renewals is filled. `None` is the rent for 30 days.
    pub funds: Option<String>,
}
