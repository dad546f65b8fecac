//! A function's state for people: its calls, and how often each node agreed (SS-10).

mod function_reputation;

use alloy::primitives::{Address, B256, U256};
use futures::future::join_all;
use iono_bindings::IFunctionBook;
use iono_client::providers::Provider;
use iono_client::{Amount, Result, leases};
use iono_rounds::{NodeSet, Status};
use serde::Serialize;
use ts_rs::TS;

pub use self::function_reputation::FunctionReputation;
use crate::budget::{BudgetSummary, kind_name};
use crate::definition::Code;
use crate::function::{Function, Version};
use crate::nodes::Node;
use crate::reputation::NodeReputation;
use crate::wire::NodeStatus;

/// Calls that are listed.
const LISTED: usize = 50;

/// A function in a list.
#[derive(Debug, Clone, Serialize, TS)]
pub struct FunctionRow {
    /// Its name.
    pub name: String,
    /// Its id.
    #[ts(type = "string")]
    pub id: B256,
    /// Its owner.
    #[ts(type = "string")]
    pub owner: Address,
    /// `running`, `starting` or `closed`.
    pub state: &'static str,
    /// Its token's symbol.
    pub token: String,
    /// The number of all requests on the chain.
    pub requests: u64,
}

/// A function with its current version, or else its latest.
#[derive(Debug, Clone, Serialize, TS)]
pub struct FunctionSummary {
    /// The function.
    #[serde(flatten)]
    pub row: FunctionRow,
    /// The version's id.
    #[ts(type = "string")]
    pub version: B256,
    /// Its number.
    pub number: u32,
    /// What answers calls.
    pub code: String,
    /// What it may connect to.
    pub hosts: Vec<String>,
    /// Seconds from the publication of a later version to its start.
    pub delay: u32,
    /// What a request on the chain reserves.
    pub max_price: Amount,
    /// What the version's calls have cost, as far as the chain has them.
    pub spent: Amount,
    /// The owner's fees that are not claimed.
    pub fees: Amount,
    /// What the chain says about it.
    pub reputation: FunctionReputation,
    /// Its nodes.
    pub nodes: Vec<NodeSummary>,
    /// Its latest calls, newest first.
    pub calls: Vec<CallSummary>,
    /// The account's budgets.
    pub budgets: Vec<BudgetSummary>,
}

/// A node. Its counts are of the version's calls on the chain and the latest over HTTP, except those without a result.
#[derive(Debug, Clone, Serialize, TS)]
pub struct NodeSummary {
    /// Its provider.
    pub provider: u32,
    /// Its lease.
    pub lease: u64,
    /// When that ends, in unix seconds.
    pub ends_at: u64,
    /// `ready`, or what is wrong.
    pub state: String,
    /// Whole SPON.
    pub stake: u32,
    /// Slashes of the provider that still count.
    pub slashes: u8,
    /// It had the result in time.
    pub agreed: u32,
    /// It had another output, or was late.
    pub minority: u32,
    /// It revealed nothing valid.
    pub absent: u32,
    /// Its provider in all functions.
    pub reputation: NodeReputation,
}

/// A call that has ended.
#[derive(Debug, Clone, Serialize, TS)]
pub struct CallSummary {
    /// Its id.
    #[ts(type = "string")]
    pub call: B256,
    /// `chain` if a transaction ended it, else `http` or `triggers`.
    pub kind: &'static str,
    /// Unix seconds.
    pub time: u64,
    /// How it ended.
    #[ts(type = "\"ok\" | \"failed\" | \"disagreed\" | \"expired\"")]
    pub status: Status,
    /// The number of paid nodes.
    pub paid: usize,
    /// What it cost.
    pub price: Amount,
    /// Whether its callback failed.
    pub callback_failed: bool,
}

impl Function {
    /// Without a request.
    #[must_use]
    pub fn row(&self) -> FunctionRow {
        let state = match (self.info.current.is_zero(), self.info.next.is_zero()) {
            (false, _) => "running",
            (true, false) => "starting",
            (true, true) => "closed",
        };
        let (owner, requests) = (self.info.owner, iono_rounds::Call::count_of(self.info.log));
        FunctionRow {
            name: self.name(),
            id: self.id,
            owner,
            state,
            token: self.token.symbol.clone(),
            requests,
        }
    }

    /// Reads the chain and asks the nodes.
    pub async fn summary(&self) -> Result<FunctionSummary> {
        let version = self.version(self.shown_version()).await?;
        let (nodes, from) = (self.nodes(&version).await?, version.record.publishedIn);
        let statuses: Vec<_> =
            join_all(nodes.iter().map(Node::status)).await.into_iter().map(Result::ok).collect();
        let mut ended = self.events::<IFunctionBook::CallEnded>(None, from).await?;
        ended.retain(|(event, _)| event.version == version.id);
        let settled = self.events::<IFunctionBook::CallsSettled>(Some(version.id), from).await?;
        let settled = crate::contract::with_owner_fee(
            &version.record,
            settled.iter().map(|(event, _)| event.amount).sum(),
        );
        // One node's word, which moves no money.
        let recent =
            statuses.iter().flatten().map(|status| &status.recent[..]).max_by_key(|recent| recent.len());
        let recent = recent.map_or(&[][..], |recent| &recent[..recent.len().min(LISTED)]);

        let status_of = |event: &IFunctionBook::CallEnded| {
            Status::from_number(event.report.status).unwrap_or(Status::Expired)
        };
        let on_chain =
            ended.iter().map(|(e, _)| (status_of(e), NodeSet(e.report.revealed), NodeSet(e.report.paid)));
        let reports = on_chain.chain(recent.iter().map(|call| (call.status, call.revealed, call.paid)));
        let reports: Vec<_> =
            reports.filter(|(status, ..)| matches!(status, Status::Ok | Status::Failed)).collect();
        let mut calls: Vec<CallSummary> = Vec::new();
        for (event, block) in ended.iter().rev().take(LISTED) {
            calls.push(CallSummary {
                call: event.call,
                kind: "chain",
                time: self.client().chain().time_of(*block).await?,
                status: status_of(event),
                paid: NodeSet(event.report.paid).count(),
                price: self.token.amount(event.price),
                callback_failed: !event.delivered,
            });
        }
        calls.extend(recent.iter().map(|ended| CallSummary {
            call: ended.call.id(),
            kind: kind_name(ended.call.account.kind),
            time: ended.call.time,
            status: ended.status,
            paid: ended.paid.count(),
            price: self.token.amount(ended.price),
            callback_failed: false,
        }));
        calls.sort_by_key(|call| std::cmp::Reverse(call.time));
        calls.truncate(LISTED);
        let mut summaries = Vec::new();
        for (node, status) in statuses.iter().enumerate() {
            summaries.push(self.node_summary(&version, node, status.as_ref(), &reports).await?);
        }
        let mut reputations =
            self.functions.reputations(&Vec::from_iter(summaries.iter().map(|node| node.provider))).await?;
        for node in &mut summaries {
            node.reputation = reputations.remove(&node.provider).unwrap_or_default();
        }
        let statuses =
            ended.iter().map(|(event, _)| status_of(event)).chain(recent.iter().map(|call| call.status));
        Ok(FunctionSummary {
            reputation: self.reputation(&version, statuses.collect()).await?,
            row: self.row(),
            version: version.id,
            number: version.record.number,
            code: describe(&version.definition.code),
            hosts: version.definition.hosts.clone(),
            delay: self.info.delay,
            max_price: self.token.amount(U256::from(version.record.maxPrice)),
            spent: self.token.amount(settled + ended.iter().map(|(event, _)| event.price).sum::<U256>()),
            fees: self.token.amount(U256::from(self.info.earned)),
            nodes: summaries,
            calls,
            budgets: if self.client().address().await.is_ok() { self.budgets().await? } else { Vec::new() },
        })
    }

    async fn node_summary(
        &self,
        version: &Version,
        node: usize,
        status: Option<&NodeStatus>,
        reports: &[(Status, NodeSet, NodeSet)],
    ) -> Result<NodeSummary> {
        let (chain, lease) = (self.client().chain(), version.record.nodes[node].lease);
        let words = leases::existing_lease(chain, lease).await?;
        let profile = Provider::load(chain, words.provider).await?.profile;
        let state = match (leases::state_name(&words), status) {
            ("active", None) => "does not answer".to_owned(),
            ("active", Some(status)) => {
                status.refusal.clone().or(status.waiting.clone()).unwrap_or("ready".to_owned())
            }
            (other, _) => format!("its lease is {other}"),
        };
        let count = |revealed: bool, paid: bool| {
            reports
                .iter()
                .filter(|(_, r, p)| (r.contains(node), p.contains(node)) == (revealed, paid))
                .count() as u32
        };
        Ok(NodeSummary {
            provider: words.provider,
            lease,
            ends_at: words.end,
            state: state.replace(char::is_control, " "),
            stake: profile.stake,
            slashes: profile.slashes,
            agreed: count(true, true),
            minority: count(true, false),
            absent: count(false, false),
            reputation: NodeReputation::default(),
        })
    }
}

fn describe(code: &Code) -> String {
    match code {
        Code::Wasm(file) => format!("WebAssembly of {} bytes, BLAKE3 {}", file.bytes, file.hash),
        Code::Container { image, .. } if image.contains('@') => format!("container {}", image.escape_debug()),
        Code::Container { image, .. } => {
            format!("container {}, not pinned by a digest", image.escape_debug())
        }
        Code::Database => "database".to_owned(),
        Code::Storage(files) => {
            format!("proof of storage of {} bytes", files.iter().map(|file| file.bytes).sum::<u64>())
        }
    }
}
