//! Finds functions and reads their versions.

use alloy::primitives::{Address, B256, keccak256};
use alloy::providers::DynProvider;
use alloy::sol_types::{SolCall, SolEvent, SolValue as _};
use iono_bindings::{FunctionInfo, FunctionVersion, IFunctionBook};
use iono_client::chain::CallContext as _;
use iono_client::token::Token;
use iono_client::tx::Step;
use iono_client::{Client, Error, ErrorKind, Result};
use iono_rounds::Domain;

use crate::contract;
use crate::definition::Definition;
use crate::project::check_name;

/// The functions of a market, for a client's account.
#[derive(Clone)]
pub struct Functions {
    pub(crate) client: Client,
    pub(crate) book: IFunctionBook::IFunctionBookInstance<DynProvider>,
}

/// A function as it was when it was read.
#[derive(Clone)]
pub struct Function {
    pub(crate) functions: Functions,
    /// Its id.
    pub id: B256,
    /// Its record.
    pub info: FunctionInfo,
    /// What it is paid in.
    pub token: Token,
}

/// A version with its definition.
#[derive(Debug, Clone)]
pub(crate) struct Version {
    pub(crate) id: B256,
    pub(crate) record: FunctionVersion,
    pub(crate) definition: Definition,
}

impl Functions {
    /// Fails if the market has none.
    pub fn of(client: &Client) -> Result<Self> {
        let at = client.chain().book.function_book.ok_or_else(|| {
            Error::new(ErrorKind::Setup, "functions are unavailable: the address book names no FunctionBook")
                .hint("the market's deployer adds it with `iono admin deploy`, which writes the book anew")
        })?;
        Ok(Self { client: client.clone(), book: IFunctionBook::new(at, client.chain().rpc.clone()) })
    }

    /// By `NAME` for one of the account, by `OWNER/NAME`, or by its id.
    pub async fn find(&self, text: &str) -> Result<Function> {
        let id = match (text.trim().parse::<B256>(), text.trim().split_once('/')) {
            (Ok(id), _) => id,
            (_, Some((owner, name))) => {
                let wrong = |_| Error::new(ErrorKind::Usage, format!("`{owner}` is no address"));
                id_of(owner.parse().map_err(wrong)?, &check_name(name)?)
            }
            _ => id_of(self.client.address().await?, &check_name(text.trim())?),
        };
        self.read(id).await?.ok_or_else(|| {
            Error::new(ErrorKind::NotFound, format!("there is no function {text}"))
                .hint("`iono fn show` lists yours; another account's is OWNER/NAME")
        })
    }

    /// The account's functions, oldest first.
    pub async fn own(&self) -> Result<Vec<Function>> {
        let (owner, mut all) = (self.client.address().await?, Vec::new());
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

    pub(crate) fn domain(&self) -> Domain {
        Domain::new(self.client.chain().book.chain_id, *self.book.address())
    }

    pub(crate) fn step(&self, name: &'static str, doing: impl Into<String>, call: &impl SolCall) -> Step {
        Step::new(name, doing, *self.book.address(), call)
    }
}

impl Function {
    /// Its name. Strangers choose theirs, so it is escaped.
    #[must_use]
    pub fn name(&self) -> String {
        String::from_utf8_lossy(self.info.name.as_slice()).trim_end_matches('\0').escape_debug().to_string()
    }

    /// The leases of its latest version.
    pub async fn leases(&self) -> Result<Vec<u64>> {
        Ok(self.record(self.info.latest).await?.nodes.iter().map(|node| node.lease).collect())
    }

    /// Its current version, or else its latest, with the published definition and the providers of the nodes.
    pub async fn published(&self) -> Result<(B256, Vec<u8>, Vec<u32>)> {
        let (id, book) = (self.shown_version(), *self.functions.book.address());
        let record = self.version(id).await?.record;
        let definition = contract::published(&self.client().chain().logs, book, id, &record).await?;
        Ok((id, definition, record.nodes.iter().map(|node| node.provider).collect()))
    }

    pub(crate) fn shown_version(&self) -> B256 {
        if self.info.current.is_zero() { self.info.latest } else { self.info.current }
    }

    pub(crate) fn client(&self) -> &Client {
        &self.functions.client
    }

    /// As it is now.
    pub(crate) async fn again(&self) -> Result<Self> {
        let info =
            self.functions.book.functionOf(self.id).call().await.or_call("cannot read the function")?;
        Ok(Self { info, ..self.clone() })
    }

    /// Without nodes for a version that does not exist.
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
        let (record, book) = (self.record(id).await?, *self.functions.book.address());
        let bytes = contract::published(&self.client().chain().logs, book, id, &record).await?;
        let definition = Definition::decode(&bytes).map_err(|why| Error::new(ErrorKind::Refused, why))?;
        Ok(Version { id, record, definition })
    }

    /// Its events `E` with their blocks, from one on, and perhaps with a second indexed value.
    pub(crate) async fn events<E: SolEvent>(&self, second: Option<B256>, from: u64) -> Result<Vec<(E, u64)>> {
        let (chain, book) = (self.client().chain(), *self.functions.book.address());
        let events = chain.events::<E>(book, [Some(self.id), second, None], from).await?;
        Ok(events.into_iter().map(|(event, log)| (event, log.block_number.unwrap_or_default())).collect())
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
