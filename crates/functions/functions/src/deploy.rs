//! Brings a function to a plan: rents what it lacks, publishes a version, and waits for its nodes. Every step reads
//! its state from the chain, so an interrupted deployment goes on when it is repeated.

mod leases;
mod start;

use std::collections::BTreeMap;

use alloy::primitives::{B256, U256, keccak256};
use alloy::providers::Provider as _;
use iono_bindings::{FunctionTerms, IFunctionBook};
use iono_client::tx::StepReceipt;
use iono_client::{Error, ErrorContext as _, ErrorKind, PrivateKeySigner, Result};
use iono_rounds::Kind;
use serde::Serialize;

use crate::budget::Spender;
use crate::definition::Code;
use crate::function::{Function, Functions, Version, id_of, name_word};
use crate::project::{Plan, Project, join_fee};
use crate::split::Split;

/// What a deployment sets beside the project.
pub struct DeployOptions<'a> {
    /// The owner's key, which proves uploads.
    pub key: PrivateKeySigner,
    /// Of a new function: symbol, number or address.
    pub token: Option<String>,
    /// Whole tokens up to which the owner's budgets are filled, all together.
    pub budget: Option<String>,
    /// Seconds for which the leases are paid from now on.
    pub duration: u32,
    /// The providers of new nodes, in their order; drawn if it is empty.
    pub providers: Vec<u32>,
    /// Providers whose nodes are replaced.
    pub replace: Vec<u32>,
    /// Gets what happens.
    pub progress: &'a (dyn Fn(&str) + Sync),
}

/// A published version.
#[derive(Debug, Clone, Serialize)]
pub struct Deployed {
    /// The function's name.
    pub name: String,
    /// Its id, which contracts call.
    pub id: B256,
    /// The version's id.
    pub version: B256,
    /// Its number.
    pub number: u32,
    /// When it takes calls, in unix seconds.
    pub starts_at: u64,
    /// Of each node.
    pub leases: Vec<u64>,
    /// Leases that an earlier version still needs; `repair` closes them.
    pub old_leases: Vec<u64>,
    /// Those of the function's contract.
    pub transactions: Vec<StepReceipt>,
}

impl Functions {
    /// Deploys a project that is built. Leases with the same code and secrets are kept.
    pub async fn deploy(&self, project: &Project, options: &DeployOptions<'_>) -> Result<Deployed> {
        let id = id_of(self.client.address().await?, project.name());
        let (known, tokens) = (self.read(id).await?, self.client.tokens().await?);
        let token = match (&known, &options.token) {
            (Some(function), _) => &function.token,
            (None, Some(token)) => tokens.find(token)?,
            (None, None) => tokens.default()?,
        };
        let plan = project.plan(token, self.gas_price().await?, self.split(token.id, None).await?).await?;
        let mut sent = Vec::new();
        if known.is_none() {
            let call = IFunctionBook::createCall {
                name: name_word(project.name()),
                token: token.id,
                delay: plan.delay,
            };
            sent.push(self.client.send(self.step("create_function", "create the function", &call)).await?);
        }
        let function = self.find(project.name()).await?;
        if function.info.delay != plan.delay {
            let why = format!(
                "{} has a `delay` of {} s, on which its callers rely",
                project.name(),
                function.info.delay
            );
            return Err(Error::new(ErrorKind::Manifest, why).hint("keep it, or choose another name"));
        }
        function.roll_out(plan, options, sent).await
    }

    /// For the version of a block, or for a new one.
    pub(crate) async fn split(&self, token: u16, block: Option<u64>) -> Result<Split> {
        let chain = self.client.chain();
        let block = match block {
            Some(block) => block,
            None => chain.block_number().await? + 1,
        };
        Split::read(&chain.rpc, &chain.book, block, token).await
    }

    pub(crate) async fn gas_price(&self) -> Result<u128> {
        self.client.chain().rpc.get_gas_price().await.or_fail(ErrorKind::Rpc, "cannot read the gas price")
    }
}

impl Function {
    /// Replaces nodes that are lost, extends the leases of the others, and closes those that no version needs.
    pub async fn repair(&self, options: &DeployOptions<'_>) -> Result<Deployed> {
        self.require_owner().await?;
        if self.info.current.is_zero() && self.info.next.is_zero() {
            return Err(
                Error::new(ErrorKind::Refused, "the function is closed").hint("`iono fn deploy` starts it")
            );
        }
        let version = self.version(self.info.latest).await?;
        let (secrets, rent) = self.secrets_and_rent(&version).await?;
        let mut terms = version.record.terms.clone();
        let before = self.functions.split(self.token.id, Some(version.record.publishedIn)).await?;
        let now = self.functions.split(self.token.id, None).await?;
        // Nodes keep as much for their gas as they did.
        for amount in [&mut terms.gasRate, &mut terms.gasCap].into_iter().filter(|_| now != before) {
            *amount = now.gross(before.net(U256::from(*amount))).saturating_to();
        }
        let join_fee = join_fee(terms.gasRate.to(), self.functions.gas_price().await?);
        let plan = Plan {
            definition: version.definition,
            terms: FunctionTerms { joinFee: join_fee, ..terms },
            secrets,
            paths: Vec::new(),
            callers: None,
            rent,
            delay: self.info.delay,
        };
        self.roll_out(plan, options, Vec::new()).await
    }

    async fn roll_out(
        &self,
        plan: Plan,
        options: &DeployOptions<'_>,
        mut sent: Vec<StepReceipt>,
    ) -> Result<Deployed> {
        let budget = options.budget.as_deref().map(|amount| self.token.parse(amount)).transpose()?;
        let leases = self.rent_nodes(&plan, options).await?;
        let (latest, definition) = (self.record(self.info.latest).await?, plan.definition.encode());
        let is_same = latest.endsAt == 0
            && latest.definition == keccak256(&definition)
            && latest.nodes.iter().map(|node| node.lease).eq(leases.iter().copied())
            && is_good_enough(&latest.terms, &plan.terms);
        let version = if is_same {
            self.info.latest
        } else {
            (options.progress)("publishing the version");
            let (terms, leases) = (plan.terms.clone(), leases.clone());
            let call =
                IFunctionBook::publishCall { id: self.id, terms, leases, definition: definition.into() };
            let receipt =
                self.client().send(self.functions.step("publish", "publish the version", &call)).await?;
            let event = receipt.event::<IFunctionBook::Published>();
            sent.push(receipt);
            event.ok_or_else(|| Error::new(ErrorKind::Rpc, "the receipt shows no version"))?.version
        };
        let version = self.version(version).await?;
        sent.extend(self.fill_own_budgets(&version, budget.unwrap_or_default()).await?);
        sent.extend(self.set_callers(&plan).await?);
        let record = self.start(&version, &plan, options).await?;
        let old_leases = self.after_start_of(&version).await?.close_unused(options.progress).await?;
        Ok(Deployed {
            name: self.name(),
            id: self.id,
            version: version.id,
            number: record.number,
            starts_at: record.startsAt,
            leases,
            old_leases,
            transactions: sent,
        })
    }

    /// Shares `total` among the budgets that the owner needs, adds the fees of joining, and accepts the new price.
    async fn fill_own_budgets(&self, version: &Version, total: U256) -> Result<Vec<StepReceipt>> {
        let (owner, record, definition) = (self.info.owner, &version.record, &version.definition);
        let spenders = [
            Some(Spender::Key(owner)),
            (!definition.triggers.is_empty()).then_some(Spender::Triggers),
            (definition.code == Code::Database).then_some(Spender::Chain(owner)),
        ];
        let spenders: Vec<Spender> = spenders.into_iter().flatten().collect();
        let share = total / U256::from(spenders.len());
        let mut wanted: Vec<_> = spenders.iter().map(|spender| (self.key(owner, *spender), share)).collect();
        let own = self.own_budgets().await?.into_iter().filter(|(_, budget)| budget.closesAt == 0);
        for key in own.map(|(key, _)| key).chain([self.key(owner, Spender::Triggers)]) {
            if wanted.iter().all(|(known, _)| *known != key) {
                wanted.push((key, U256::ZERO));
            }
        }
        let joining = record.nodes.iter().filter(|node| node.provider == 0).count();
        let fees = U256::from(record.terms.joinFee) * U256::from(joining);
        let mut sent = Vec::new();
        for (key, amount) in wanted {
            let (budget, is_triggers) = (self.budget(&key).await?, key == self.key(owner, Spender::Triggers));
            // What is reserved for settlements still pays for calls, but not for joining.
            let reserved = if key.kind == Kind::Request as u8 { 0 } else { budget.reserved };
            let missing = (amount.saturating_sub(U256::from(reserved))
                + if is_triggers { fees } else { U256::ZERO })
            .saturating_sub(U256::from(budget.balance));
            if !missing.is_zero()
                || (!is_triggers && budget.balance + reserved != 0 && budget.priceLimit < record.maxPrice)
            {
                sent.extend(self.deposit(key, missing, record.maxPrice).await?);
            }
        }
        Ok(sent)
    }

    async fn set_callers(&self, plan: &Plan) -> Result<Vec<StepReceipt>> {
        let Some(callers) = &plan.callers else { return Ok(Vec::new()) };
        let events = self.events::<IFunctionBook::CallerAllowed>(None, self.info.createdIn).await?;
        let mut present: BTreeMap<_, _> = callers.iter().map(|caller| (*caller, false)).collect();
        present.extend(events.into_iter().map(|(event, _)| (event.caller, event.allowed)));
        present.remove(&self.info.owner);
        let changes = present.into_iter().filter(|(caller, allowed)| *allowed != callers.contains(caller));
        let steps = changes.map(|(caller, allowed)| {
            let call = IFunctionBook::allowCall { id: self.id, caller, allowed: !allowed };
            self.functions.step("allow", format!("change whether {caller} may call"), &call)
        });
        self.client().sender().await?.send_each(steps.collect()).await
    }
}

/// Whether published terms need no new version. What follows the gas price may be off by half.
fn is_good_enough(published: &FunctionTerms, planned: &FunctionTerms) -> bool {
    let (has, wants) = (U256::from(published.gasCap), U256::from(planned.gasCap));
    let is_near =
        has * U256::from(3) >= wants * U256::from(2) && wants * U256::from(3) >= has * U256::from(2);
    is_near
        && *published
            == FunctionTerms { gasCap: published.gasCap, joinFee: published.joinFee, ..planned.clone() }
}
