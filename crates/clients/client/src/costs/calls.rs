//! What an account's budgets have paid for calls of functions. Money leaves a budget in three ways: when a node joins,
//! when a call ends on the chain, and when a node settles other calls.
//!
//! A *budget* is money in `FunctionBook` from which one caller's calls of one function are paid. A *request* is a call
//! that is made on the chain, and a *trigger* is a schedule or a log that calls a function at its owner's cost. Calls
//! over HTTP are paid when a node settles them, and a deposit for them pays the nodes a *key fee*.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

use alloy::primitives::{Address, B256, U256, keccak256};
use alloy::providers::DynProvider;
use alloy::rpc::types::{Filter, Log};
use alloy::sol_types::{SolEvent as _, SolValue as _};
use iono_bindings::IFunctionBook::{
    self, BudgetChanged, CallEnded, CallsSettled, FunctionCreated, Joined, KeyFeePaid, Requested,
};
use iono_bindings::enums::call_kind;
use iono_bindings::{BudgetKey, FunctionInfo, FunctionVersion};
use iono_error::Result;
use iono_reader::chain::{BlockRanges, CallContext as _, History, Limit, LogQuery, filter};

use super::ledger::{Gap, Label, Ledger, Payment, Service, Subject, Sums};
use super::own_logs::{MAX_RANGES, Payer};
use super::window::Window;

const BASIS_POINTS: u64 = 10_000;
const CANNOT_READ: &str = "cannot read the functions";

type Book = IFunctionBook::IFunctionBookInstance<DynProvider>;

/// An account's budgets for one function.
#[derive(Default)]
struct Budgets {
    ids: BTreeSet<B256>,
    /// Whether one of the budgets pays for calls that are made on the chain.
    pays_requests: bool,
}

/// A function that the account owns or pays for.
struct Function<'a> {
    window: &'a Window<'a>,
    book: &'a Book,
    account: Address,
    id: B256,
    info: FunctionInfo,
    budgets: Budgets,
    versions: BTreeMap<B256, FunctionVersion>,
}

pub(super) async fn add(payer: &Payer, window: &Window<'_>, ledger: &mut Ledger) -> Result<()> {
    let account = payer.account;
    let Some(address) = window.chain.book.function_book else { return Ok(()) };
    let book = IFunctionBook::new(address, window.chain.rpc.clone());
    // The contract opens its escrow account with the market's first function.
    if book.wallet().call().await.or_call(CANNOT_READ)?.is_zero() {
        return Ok(());
    }
    let mut payments = Vec::new();
    for (id, budgets) in budgets_by_function(&book, payer, window, ledger).await? {
        let info = book.functionOf(id).call().await.or_call(CANNOT_READ)?;
        let mut function =
            Function { window, book: &book, account, id, info, budgets, versions: BTreeMap::new() };
        function.label(ledger).await?;
        if !function.has_logs().await {
            ledger.gaps.insert(Gap::Calls);
        }
        payments.extend(function.payments(ledger).await?);
    }
    window.book(payments, ledger).await
}

/// The functions that the account owns or has budgets for, each with those budgets. The contract has no list of a
/// payer's budgets, so they are found by their events.
async fn budgets_by_function(
    book: &Book,
    payer: &Payer,
    window: &Window<'_>,
    ledger: &mut Ledger,
) -> Result<BTreeMap<B256, Budgets>> {
    let mut functions = BTreeMap::<B256, Budgets>::new();
    let account = payer.account;
    for name in book.namesOf(account).call().await.or_call(CANNOT_READ)? {
        functions.entry(keccak256((account, name).abi_encode())).or_default();
    }
    let wanted = filter::<BudgetChanged>(*book.address(), [None, Some(account.into_word()), None]);
    let changes = payer.own_logs(wanted, window).await?;
    if !changes.is_complete {
        ledger.gaps.insert(Gap::Calls);
    }
    for (change, _) in changes.events::<BudgetChanged>()? {
        let key = BudgetKey { id: change.id, payer: account, caller: change.caller, kind: change.kind };
        let budgets = functions.entry(change.id).or_default();
        budgets.ids.insert(keccak256(key.abi_encode()));
        budgets.pays_requests |= change.kind == call_kind::REQUEST;
    }
    Ok(functions)
}

async fn read_logs(
    window: &Window<'_>,
    filter: Filter,
    blocks: BlockRanges,
    ledger: &mut Ledger,
) -> Result<History> {
    let query = LogQuery { limit: Limit::IfWithin(MAX_RANGES), ..LogQuery::new(filter, blocks) };
    let history = window.chain.history(&query).await?;
    if !history.is_complete {
        ledger.gaps.insert(Gap::Calls);
    }
    Ok(history)
}

impl Function<'_> {
    fn is_own(&self) -> bool {
        self.info.owner == self.account
    }

    /// Whether the RPC still has the function's logs. A node that has pruned its logs answers with none, so it is asked
    /// for one that is known to exist.
    async fn has_logs(&self) -> bool {
        let creation = filter::<FunctionCreated>(*self.book.address(), [Some(self.id), None, None]);
        let query = LogQuery::new(creation, self.info.createdIn..=self.info.createdIn);
        self.window.chain.history(&query).await.is_ok_and(|history| !history.logs.is_empty())
    }

    /// Names the function, and counts the leases of its nodes as a part of it.
    async fn label(&mut self, ledger: &mut Ledger) -> Result<()> {
        let name = String::from_utf8_lossy(self.info.name.as_slice());
        // Strangers choose the names of their functions, which must not pass for the account's own.
        let name = name.trim_end_matches('\0').escape_debug().to_string();
        let name = if self.is_own() { name } else { format!("{}/{name}", self.info.owner) };
        let label =
            Label { service: Service::Function, name: Some(name.clone()), token: Some(self.info.token) };
        ledger.open(Subject::Function(self.id), label);

        let mut next = self.info.latest;
        while self.is_own() && !next.is_zero() && !self.versions.contains_key(&next) {
            let version = self.version(next).await?;
            for node in &version.nodes {
                ledger.rename(Subject::Lease(node.lease), Service::Function, &name);
            }
            next = version.previous;
        }
        Ok(())
    }

    async fn payments(&mut self, ledger: &mut Ledger) -> Result<Vec<Payment>> {
        let mut signatures = vec![CallsSettled::SIGNATURE_HASH, KeyFeePaid::SIGNATURE_HASH];
        if self.is_own() {
            signatures.push(Joined::SIGNATURE_HASH);
        }
        if self.is_own() || self.budgets.pays_requests {
            signatures.push(CallEnded::SIGNATURE_HASH);
        }
        let wanted = Filter::new().address(*self.book.address()).event_signature(signatures).topic1(self.id);
        let blocks = self.window.first_block.max(self.info.createdIn)..=self.window.last_block;
        let logs = read_logs(self.window, wanted, blocks.into(), ledger).await?.logs;
        let has_ended_calls = logs.iter().any(|log| log.topic0() == Some(&CallEnded::SIGNATURE_HASH));
        let payers = if has_ended_calls { self.payers_of_requests(ledger).await? } else { BTreeMap::new() };

        let mut payments = Vec::new();
        for log in logs {
            if let Some(sums) = self.own_cost(&log, &payers).await? {
                let block = log.block_number.unwrap_or_default();
                payments.push(Payment { block, subject: Subject::Function(self.id), sums });
            }
        }
        Ok(payments)
    }

    /// The payer of each request, by the id of its call. A request can be ended as expired at any later time, so those
    /// from before the period are read too.
    async fn payers_of_requests(&self, ledger: &mut Ledger) -> Result<BTreeMap<B256, Address>> {
        let requests = filter::<Requested>(*self.book.address(), [Some(self.id), None, None]);
        let blocks = self.info.createdIn..=self.window.last_block;
        let requests =
            read_logs(self.window, requests, blocks.into(), ledger).await?.events::<Requested>()?;
        Ok(requests.into_iter().map(|(request, _)| (request.call, request.details.payer)).collect())
    }

    /// What an event has taken from a budget, if that is one of the account's.
    async fn own_cost(&mut self, log: &Log, payers: &BTreeMap<B256, Address>) -> Result<Option<Sums>> {
        if let Ok(joined) = Joined::decode_log(&log.inner) {
            let fees = U256::from(self.version(joined.version).await?.terms.joinFee);
            return Ok(Some(Sums { fees, ..Sums::default() }));
        }
        if let Ok(ended) = CallEnded::decode_log(&log.inner) {
            // A call that nobody has requested is a trigger's, for which the owner pays.
            let payer = payers.get(&ended.call).unwrap_or(&self.info.owner);
            return Ok((*payer == self.account).then(|| Sums { usage: ended.price, ..Sums::default() }));
        }
        if let Ok(paid) = KeyFeePaid::decode_log(&log.inner) {
            let is_own = self.budgets.ids.contains(&paid.budget);
            return Ok(is_own.then(|| Sums { fees: paid.fee, ..Sums::default() }));
        }
        let Ok(settled) = CallsSettled::decode_log(&log.inner) else { return Ok(None) };
        if !self.budgets.ids.contains(&settled.budget) {
            return Ok(None);
        }
        // The event has only the node's part. The owner's is on top, and belongs to the price of a call.
        let owner_fee = U256::from(self.version(settled.version).await?.terms.ownerFee);
        let for_owner = settled.amount.saturating_mul(owner_fee) / U256::from(BASIS_POINTS);
        Ok(Some(Sums { usage: settled.amount + for_owner, ..Sums::default() }))
    }

    async fn version(&mut self, id: B256) -> Result<&FunctionVersion> {
        match self.versions.entry(id) {
            Entry::Occupied(known) => Ok(known.into_mut()),
            Entry::Vacant(new) => Ok(new.insert(self.book.versionOf(id).call().await.or_call(CANNOT_READ)?)),
        }
    }
}
