//! Brings a function to a plan: rents what it lacks, publishes a version, and waits for its nodes. Every step reads
//! its state from the chain, so an interrupted deployment goes on when it is repeated.
//!
//! A *plan* is all that a version is made of: definition, prices and secrets. A deployment takes it from the project's
//! folder, and a repair from the latest version. Either then becomes a [`Rollout`], whose steps are in `rollout.rs`.
//!
//! A definition has one of two *formats*. Programs of 0.3.0 read only the first. A version in the second is *metered* if
//! the market has a `GasMeter`: it repays the nodes' gas at the present price.

mod announcement;
mod format;
mod funding;
mod published;
mod renewal;
mod renting;
mod rollout;
mod secrets;
mod start;

use std::sync::atomic::AtomicUsize;

use alloy::primitives::{B256, U256};
use iono_bindings::IFunctionBook;
use iono_client::leases::{existing_lease, order_words};
use iono_client::tx::StepReceipt;
use iono_client::{Error, ErrorKind, Event, PrivateKeySigner, Result};
use iono_function_protocol::gas::GasPrice;
use iono_primitives::Rate;
use serde::Serialize;

pub(crate) use self::announcement::PlannedSpending;
use self::renewal::Payer;
use crate::function::{Function, Functions, Version, id_of, name_word};
use crate::project::{Plan, Project, join_fee};

/// In a repair, a new node's lease may cost this many times the dearest lease of the old nodes, or the highest rate
/// that the owner offered in their orders if that is more. Much of a small rent is gas, whose price can rise further.
const MAX_RENT_MULTIPLE: u128 = 2;

/// The choices of a deployment that are not in the project's files.
pub struct DeployOptions<'a> {
    /// The owner's key, which proves to the nodes who uploads the files.
    pub key: PrivateKeySigner,
    /// The token in which a new function is paid, as its symbol, number or address. `None` is the market's default.
    pub token: Option<String>,
    /// The whole tokens, such as `12.5`, up to which the owner's budgets are filled, all together.
    pub budget: Option<String>,
    /// The seconds for which the leases are paid from now on.
    pub duration: u32,
    /// The providers of new nodes, in their order. If it is empty, they are drawn.
    pub providers: Vec<u32>,
    /// The providers whose nodes are replaced.
    pub replace: Vec<u32>,
    /// Gets a line of text for each step.
    pub progress: &'a (dyn Fn(&str) + Sync),
}

/// A published version.
#[derive(Debug, Clone, Serialize)]
pub struct Deployed {
    /// The function's name.
    pub name: String,
    /// The function's id, which contracts call.
    pub id: B256,
    /// The version's id.
    pub version: B256,
    /// The version's number.
    pub number: u32,
    /// From when the version takes calls, in unix seconds.
    pub starts_at: u64,
    /// The lease of each node.
    pub leases: Vec<u64>,
    /// Leases that an earlier version still needs. [`Function::repair`] closes them later.
    pub old_leases: Vec<u64>,
    /// The transactions that were sent for the function and its budgets, without those for leases.
    pub transactions: Vec<StepReceipt>,
}

/// One deployment or repair. Each module below this one has one of its steps.
struct Rollout<'a> {
    /// The function as it was before this rollout published anything.
    function: &'a Function,
    plan: &'a Plan,
    options: &'a DeployOptions<'a>,
    /// Which escrow account pays for the leases, and whether they renew.
    payer: &'a Payer,
    /// The number of orders whose cost the owner was told, and that are not placed yet.
    announced_orders: AtomicUsize,
}

impl<'a> Rollout<'a> {
    fn new(function: &'a Function, plan: &'a Plan, options: &'a DeployOptions<'a>, payer: &'a Payer) -> Self {
        Self { function, plan, options, payer, announced_orders: AtomicUsize::new(0) }
    }
}

impl Functions {
    /// Deploys a project that is built. Leases that fit its code, settings and secrets are kept.
    pub async fn deploy(&self, project: &Project, options: &DeployOptions<'_>) -> Result<Deployed> {
        self.check_payer().await?;
        let name = project.name();
        let id = id_of(self.client.address().await?, name);
        let existing = self.read(id).await?;
        let tokens = self.client.tokens().await?;
        let token = match (&existing, &options.token) {
            (Some(function), _) => &function.token,
            (None, Some(token)) => tokens.find(token)?,
            (None, None) => tokens.default()?,
        };
        // Refuse a malformed amount before anything is paid.
        if let Some(funds) = self.renewal.as_ref().and_then(|renewal| renewal.funds.as_ref()) {
            token.parse(funds)?;
        }

        // Plan the version at the present price of gas, and with the market's present split of call fees.
        let gas = self.gas_market(token).await?;
        let split = self.split_of_new_version(token.id).await?;
        let mut plan = project.plan(token, gas, split).await?;
        // `max_gas_price` is a strict limit only in a metered version. Elsewhere it is converted into tokens at the
        // owner's higher price of the native token, so nodes may still join above it.
        let is_metered = gas.has_meter && !plan.definition.is_first_format();
        if is_metered {
            project.require_cap_above(GasPrice::read(&self.client.chain().rpc).await?)?;
        }

        let mut sent = Vec::new();
        if existing.is_none() {
            let call =
                IFunctionBook::createCall { name: name_word(name), token: token.id, delay: plan.delay };
            sent.push(self.client.send(self.step("create_function", "create the function", &call)).await?);
        }
        let function = self.find(name).await?;
        if function.info.delay != plan.delay {
            let why = format!("{name} has a `delay` of {} s, on which its callers rely", function.info.delay);
            return Err(Error::new(ErrorKind::Manifest, why).hint("keep it, or choose another name"));
        }
        let payer = &Payer::prepare(&function).await?;

        // With `format: auto`, plan again in the first format if the function or its providers need that.
        if let Some(in_first_format) = project.in_first_format()
            && format::needs_first_format(&Rollout::new(&function, &plan, options, payer)).await?
        {
            plan = in_first_format.plan(token, gas, split).await?;
        }
        Rollout::new(&function, &plan, options, payer).run(sent).await
    }
}

impl Function {
    /// Replaces nodes that are lost, extends the leases of the others, and closes those that no version needs.
    pub async fn repair(&self, options: &DeployOptions<'_>) -> Result<Deployed> {
        self.require_owner().await?;
        self.functions.check_payer().await?;
        if self.is_closed() {
            return Err(
                Error::new(ErrorKind::Refused, "the function is closed").hint("`iono fn deploy` starts it")
            );
        }
        let payer = &Payer::prepare(self).await?;
        let latest = self.version(self.info.latest).await?;
        let plan = plan_of_repair(self, latest).await?;
        Rollout::new(self, &plan, options, payer).run(Vec::new()).await
    }
}

/// The plan of a version as it was published. It needs no project: the nodes have the files, and the secrets are in the
/// manifests of their leases.
async fn plan_of_repair(function: &Function, version: Version) -> Result<Plan> {
    // The secrets of each node; `None` if its manifest is lost.
    let mut known_secrets = Vec::new();
    let mut highest_rate = 0;
    for node in &version.record.nodes {
        known_secrets.push(function.node_leases().secrets(node.lease, &version.definition).await);
        let lease = existing_lease(function.client().chain(), node.lease).await?;
        let order = order_words(function.client().chain(), node.lease).await?;
        let rate_with_room = lease.rate().0 * MAX_RENT_MULTIPLE;
        highest_rate = highest_rate.max(rate_with_room).max(order.max_rate);
    }
    let has_secrets = !version.definition.secrets.is_empty();
    let secrets = match secrets::fill_in_lost(&known_secrets, has_secrets) {
        Ok(secrets) => secrets,
        // In format 1 the repair goes on: a node whose secrets are lost gets those of another, and the owner is told.
        Err(_) if version.definition.is_first_format() => {
            let lent = secrets::lend_to_lost(&known_secrets)?;
            function.client().emit(Event::SecretsLent);
            lent
        }
        Err(error) => return Err(error),
    };

    let functions = &function.functions;
    let mut terms = version.record.terms;
    let old_split = functions.split_at(version.record.publishedIn, function.token.id).await?;
    let new_split = functions.split_of_new_version(function.token.id).await?;
    if new_split != old_split {
        // The market takes another share of call fees than when the version was published. The terms for gas are
        // scaled, so that the nodes keep as much for their gas as they did.
        for amount in [&mut terms.gasRate, &mut terms.gasCap] {
            let kept_by_node = old_split.net(U256::from(*amount));
            *amount = new_split.gross(kept_by_node).saturating_to();
        }
    }
    let market = functions.gas_market(&function.token).await?;
    terms.joinFee = join_fee(terms.gasRate.to(), &market);
    Ok(Plan {
        definition: version.definition,
        terms,
        names_gas_rate: true,
        secrets,
        paths: Vec::new(),
        callers: None,
        max_hourly_rent: Rate(highest_rate).hourly(),
        delay: function.info.delay,
    })
}
