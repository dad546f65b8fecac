//! What a caller has to know before it can sign a call: the version, its nodes, their clock, and what it has spent.

use std::sync::atomic::AtomicUsize;
use std::time::{Duration, Instant};

use alloy::primitives::{Address, B256, U256};
use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use iono_client::{Error, ErrorKind, PrivateKeySigner, Result};
use iono_rounds::{Account, Domain, Kind, quorum, recover, sign};
use parking_lot::Mutex;

use crate::budget::Spender;
use crate::contract::max_share;
use crate::function::{Function, Version};
use crate::nodes::{ANSWER_TIMEOUT, Node};
use crate::wire::{self, Statement, StatementRequest, vouched};

/// A cap leaves room for this many calls at their highest price, since several may run at once.
const CALLS_WITHIN_CAP: u64 = 64;
/// After this time the version and the totals are read again.
const SESSION_LIFE: Duration = Duration::from_secs(30);

pub(super) struct Session {
    pub(super) version: Version,
    pub(super) nodes: Vec<Node>,
    pub(super) account: Account,
    /// The node that is asked first, which is the one that has answered last.
    pub(super) preferred_node: AtomicUsize,
    opened_at: Instant,
    /// The nodes' clock at that moment, in unix seconds.
    time_at_opening: u64,
    /// The most that any one node has earned from the account.
    highest_total: Mutex<U256>,
}

impl Session {
    /// Reads the chain and asks the nodes. The connections of the `last` session are kept if its version is current.
    pub(super) async fn open(
        function: &Function,
        key: &PrivateKeySigner,
        payer: Address,
        last: Option<&Self>,
    ) -> Result<Self> {
        let function = function.reload().await?;
        let last = last.filter(|last| last.version.id == function.info.current);
        let version = match last {
            Some(last) => last.version.clone(),
            None => function.version(function.info.current).await?,
        };
        let nodes = match last {
            Some(last) => last.nodes.clone(),
            None => function.nodes(&version).await?,
        };
        let account = usable_account(&function, &version, payer, key.address()).await?;
        let domain = function.functions.domain();
        let statements = statements_of_quorum(&nodes, key, &domain, version.id, account).await?;

        let times = statements.iter().map(|statement| U256::from(statement.time)).collect();
        let time_at_opening: u32 = vouched(nodes.len(), times).saturating_to();
        let highest_total = believed_total(nodes.len(), &domain, version.id, account, &statements);
        Ok(Self {
            preferred_node: rand::random_range(0..nodes.len()).into(),
            opened_at: Instant::now(),
            time_at_opening: time_at_opening.into(),
            highest_total: Mutex::new(highest_total),
            version,
            nodes,
            account,
        })
    }

    pub(super) fn is_fresh(&self) -> bool {
        self.opened_at.elapsed() < SESSION_LIFE
    }

    /// The nodes' clock in unix seconds. A call has their time, so this machine's clock may be wrong.
    pub(super) fn time_at_nodes(&self) -> u64 {
        self.time_at_opening + self.opened_at.elapsed().as_secs()
    }

    /// The cap to sign with the next call: the most that one node may get for all calls of the account together.
    pub(super) fn next_cap(&self) -> u128 {
        let room = max_share(&self.version.record) * U256::from(CALLS_WITHIN_CAP);
        (*self.highest_total.lock() + room).saturating_to()
    }

    /// Counts what each node has got for a call.
    pub(super) fn note_shares(&self, shares: &[U256]) {
        *self.highest_total.lock() += shares.iter().max().copied().unwrap_or_default();
    }
}

/// The caller's account, if its budget can pay for calls of this version.
async fn usable_account(
    function: &Function,
    version: &Version,
    payer: Address,
    caller: Address,
) -> Result<Account> {
    let budget = function.budget(&function.budget_key(payer, Spender::Key(caller))).await?;
    if budget.balance == 0 || budget.closesAt != 0 || budget.priceLimit < version.record.maxPrice {
        let why = "this key has no budget for the function at its present price";
        let hint = format!("`iono fn budget {} AMOUNT` fills one", function.id);
        return Err(Error::new(ErrorKind::Funds, why).hint(hint));
    }
    Ok(Account { payer, caller, kind: Kind::Signed, epoch: budget.epoch })
}

/// Asks all nodes what they have earned, and returns as soon as a quorum has answered.
async fn statements_of_quorum(
    nodes: &[Node],
    key: &PrivateKeySigner,
    domain: &Domain,
    version: B256,
    account: Account,
) -> Result<Vec<Statement>> {
    let mut waiting = FuturesUnordered::new();
    for node in nodes {
        let token = sign(key, wire::access_digest(domain, version, node.provider));
        let request = StatementRequest { account, before: 0, token: Some(token) };
        waiting.push(async move { node.ask::<Statement>(wire::STATEMENT, &request, ANSWER_TIMEOUT).await });
    }
    let needed = quorum(nodes.len());
    let mut statements = Vec::new();
    while statements.len() < needed {
        match waiting.next().await {
            Some(Ok(statement)) => statements.push(statement),
            Some(Err(_)) => {}
            None => {
                let why =
                    format!("{} of {} nodes answer, and {needed} are needed", statements.len(), nodes.len());
                let hint = "the owner replaces lost nodes with `iono fn repair`";
                return Err(Error::new(ErrorKind::Provider, why).hint(hint));
            }
        }
    }
    Ok(statements)
}

/// The most that any one node has earned, as far as the caller believes the nodes. It raises its cap by this, so a
/// false statement would cost it money. More nodes have to state it than may lie, and even then it is at most the
/// highest cap that the caller has signed.
fn believed_total(
    node_count: usize,
    domain: &Domain,
    version: B256,
    account: Account,
    statements: &[Statement],
) -> U256 {
    let highest_of = |statement: &Statement| statement.totals.iter().max().copied().unwrap_or_default();
    let stated = vouched(node_count, statements.iter().map(highest_of).collect());
    stated.min(highest_cap(domain, version, account, statements))
}

/// The highest cap in the statements that the account's caller has really signed for this version.
fn highest_cap(domain: &Domain, version: B256, account: Account, statements: &[Statement]) -> U256 {
    let signed_cap = |statement: &Statement| {
        let (call, cap, signature) = statement.cap?;
        let signer = recover(call.spend_digest(domain, cap.try_into().ok()?), &signature)?;
        let is_own = call.version == version && call.account == account && signer == account.caller;
        is_own.then_some(cap)
    };
    statements.iter().filter_map(signed_cap).max().unwrap_or_default()
}

#[cfg(test)]
mod tests;
