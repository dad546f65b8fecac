//! Light nodes in their registry: what owners and providers change (SP-35).
//!
//! A light node is a small machine that a provider rents out as a member of its *subnet*. The contracts call a light
//! node a *fizz*, so a parameter `fizz` is a light node's number. A lease's *net* is its price without the market's
//! fees.

pub mod offer;
mod status;

use alloy::primitives::{Address, U256};
use alloy::providers::DynProvider;
use alloy::sol_types::SolCall;
use iono_bindings::enums::fizz_state;
use iono_bindings::{Fizz, FizzOffer, IFizzRegistry, Stage};
use iono_error::{Error, ErrorKind, Result};
use iono_identity::Pin;
use iono_reader::chain::{CallContext, Chain};
use iono_transactor::Transactor;
use iono_transactor::tx::{Step, StepReceipt};
use serde::Serialize;

pub use self::status::{AnnouncedOffer, AnnouncedPrices, LightNode, LightNodeDelegation, LightNodeStatus};
use crate::earnings::{CashedOut, Payee, cash_out};

/// The registry of light nodes.
#[derive(Clone)]
pub struct LightNodes {
    transactor: Transactor,
    registry: IFizzRegistry::IFizzRegistryInstance<DynProvider>,
}

/// A new light node.
#[derive(Debug, Clone)]
pub struct Registration {
    /// The provider whose subnet the light node joins.
    pub provider: u32,
    /// The pin of the light node's key.
    pub pin: Pin,
    /// Who is paid; the account if `None`.
    pub payout: Option<Address>,
    /// The part of a lease's net below which the light node does not work.
    pub min_share_bp: u16,
    /// The light node's capacity and prices.
    pub offer: FizzOffer,
}

/// A light node that was registered.
#[derive(Debug, Clone, Serialize)]
pub struct Registered {
    /// The light node's number.
    pub fizz: u32,
    /// The provider whose subnet the light node joins.
    pub provider: u32,
    /// The pin of the light node's key.
    pub pin: String,
    /// False while the provider has to accept it.
    pub member: bool,
    /// The transactions that were sent.
    pub transactions: Vec<StepReceipt>,
}

/// A change of a light node.
#[derive(Debug, Clone, Serialize)]
pub struct LightNodeChanged {
    /// The light node's number.
    pub fizz: u32,
    /// The pin of the light node's next key, if that was changed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_pin: Option<String>,
    /// Who is paid, if that was changed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub payout: Option<Address>,
    /// The transactions that were sent.
    pub transactions: Vec<StepReceipt>,
}

impl LightNodes {
    /// The registry of light nodes; an error if the market has none.
    pub fn of(transactor: &Transactor) -> Result<Self> {
        Ok(Self { transactor: transactor.clone(), registry: registry(transactor.chain())? })
    }

    /// Registers a light node that the account owns.
    pub async fn register(&self, node: Registration) -> Result<Registered> {
        let Registration { provider, pin, payout, min_share_bp, offer } = node;
        let call = IFizzRegistry::registerCall {
            provider: U256::from(provider),
            payout: payout.unwrap_or(self.transactor.address().await?),
            minShare: U256::from(min_share_bp),
            pin: pin.0,
            offer,
        };
        let doing = format!("register a light node with provider {provider}");
        let sent =
            self.transactor.send(Step::new("register", doing, *self.registry.address(), &call)).await?;
        let registered = sent.event::<IFizzRegistry::FizzRegistered>();
        let number =
            registered.ok_or_else(|| Error::new(ErrorKind::Rpc, "the receipt shows no light node"))?.fizz;
        let fizz: u32 = number.saturating_to();
        let member = sent.event::<IFizzRegistry::FizzJoined>().is_some();
        Ok(Registered { fizz, provider, pin: pin.to_string(), member, transactions: vec![sent] })
    }

    /// Lets a proposed light node into the subnet of the account's provider.
    pub async fn accept(&self, fizz: u32) -> Result<LightNodeChanged> {
        self.change("accept", fizz, IFizzRegistry::acceptCall { fizz: U256::from(fizz) }).await
    }

    /// Announces another capacity and other prices.
    pub async fn announce(&self, fizz: u32, offer: FizzOffer) -> Result<LightNodeChanged> {
        self.change("announce", fizz, IFizzRegistry::announceCall { fizz: U256::from(fizz), offer }).await
    }

    /// Announces the next key.
    pub async fn rotate_pin(&self, fizz: u32, pin: Pin) -> Result<LightNodeChanged> {
        let call = IFizzRegistry::rotatePinCall { fizz: U256::from(fizz), next: pin.0 };
        Ok(LightNodeChanged {
            next_pin: Some(pin.to_string()),
            ..self.change("rotate_pin", fizz, call).await?
        })
    }

    /// Sets who is paid by leases that open from now on.
    pub async fn set_payout(&self, fizz: u32, payout: Address) -> Result<LightNodeChanged> {
        let call = IFizzRegistry::setPayoutCall { fizz: U256::from(fizz), payout };
        Ok(LightNodeChanged { payout: Some(payout), ..self.change("set_payout", fizz, call).await? })
    }

    /// Takes a light node out of its subnet for good.
    pub async fn leave(&self, fizz: u32) -> Result<LightNodeChanged> {
        self.change("exit", fizz, IFizzRegistry::exitCall { fizz: U256::from(fizz) }).await
    }

    /// Pays out the ledger of a light node's receiver.
    pub async fn withdraw(&self, fizz: u32, token: Option<&str>) -> Result<CashedOut> {
        let payee = Payee::Account(load(self.transactor.chain(), fizz).await?.payout);
        Ok(CashedOut { fizz: Some(fizz), ..cash_out(&self.transactor, payee, token).await? })
    }

    async fn change(&self, name: &'static str, fizz: u32, call: impl SolCall) -> Result<LightNodeChanged> {
        let step = Step::new(name, format!("change light node {fizz}"), *self.registry.address(), &call);
        let transactions = vec![self.transactor.send(step).await?];
        Ok(LightNodeChanged { fizz, next_pin: None, payout: None, transactions })
    }
}

/// The registry of light nodes; an error if the deployment has none.
pub(crate) fn registry(chain: &Chain) -> Result<IFizzRegistry::IFizzRegistryInstance<DynProvider>> {
    chain.book.require(Stage::Subnets)?;
    let at = chain.book.fizz_registry.ok_or_else(|| {
        Error::new(ErrorKind::Setup, "the address book names no registry of light nodes")
            .hint("contracts that were deployed without it cannot be extended; another deployment has it")
    })?;
    Ok(IFizzRegistry::new(at, chain.rpc.clone()))
}

/// Reads a light node; an error if it does not exist.
pub async fn load(chain: &Chain, fizz: u32) -> Result<Fizz> {
    let read = registry(chain)?.node(U256::from(fizz)).call().await;
    let node = read.or_call(&format!("cannot read light node {fizz}"))?;
    if node.state == fizz_state::NONE {
        return Err(Error::new(ErrorKind::NotFound, format!("there is no light node {fizz}"))
            .hint("`iono fizz list` lists yours"));
    }
    Ok(node)
}

/// Formats a light node's share of what a lease pays, which is in basis points.
pub fn format_share(basis_points: u16) -> String {
    format!("{}.{:02} %", basis_points / 100, basis_points % 100)
}
