//! The chain reserves no money for a call over HTTP or for a trigger. So each node keeps its own accounts of these
//! calls, or it would work for more than their budget can pay.
//!
//! A *budget* is the money in `FunctionBook` that pays for a caller's calls, or for a function's triggers. Each
//! withdrawal begins a new *epoch* of it, and an *account* is a budget in one epoch. The node *admits* a call if the
//! budget covers it. The call is then *open* until its round has ended and the nodes' earnings are *counted* in the
//! account's ledger. A caller also signs a *cap*: the most that one node may get for all its calls together.

mod admission;
mod budget;
mod budgets;
mod credit;
mod ledger;
mod ledgers;

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;

use alloy::primitives::U256;
use anyhow::Result;
use iono_function_protocol::contract;
use iono_function_protocol::wire::{EndedCall, SignedCall, Statement, StatementRequest};
use iono_lease_api::ApiError;
use iono_rounds::{Account, Call, Report, recover};
use parking_lot::Mutex;

pub(crate) use self::admission::AdmissionError;
use self::admission::{Application, Source};
use self::budget::Budget;
use self::budgets::Budgets;
use self::credit::Credit;
use self::ledger::Cap;
pub(crate) use self::ledger::{Ledger, first_open_period};
use self::ledgers::Ledgers;
use crate::version::Version;

/// The gas of a settlement's transaction, and what the contract's key fee pays for. Where new storage is dear, a key's
/// first settlement needs about twice as much. The fee covers the difference, so this need not follow the chain.
pub(crate) const SETTLEMENT_GAS: u64 = 150_000;
/// The number of ended calls that a node's status lists.
const RECENT_CALLS: usize = 50;

/// The number of open calls of each account that has any.
type OpenCalls = Arc<Mutex<HashMap<Account, usize>>>;

/// All accounts of one version.
pub(crate) struct Accounts {
    version: Arc<Version>,
    pub(crate) budgets: Budgets,
    pub(crate) ledgers: Ledgers,
    credit: Mutex<Credit>,
    open_calls: OpenCalls,
    /// The calls that were counted last, newest first.
    recent_calls: Mutex<VecDeque<EndedCall>>,
}

/// An admitted call. It counts as open until this is dropped.
pub(crate) struct Admission {
    open_calls: OpenCalls,
    account: Account,
}

impl Drop for Admission {
    fn drop(&mut self) {
        let mut open_calls = self.open_calls.lock();
        match open_calls.get_mut(&self.account) {
            Some(count) if *count > 1 => *count -= 1,
            _ => {
                open_calls.remove(&self.account);
            }
        }
    }
}

impl Accounts {
    pub(crate) async fn load(version: Arc<Version>) -> Result<Self> {
        Ok(Self {
            ledgers: Ledgers::load(&version.context.host.store, version.id).await?,
            budgets: Budgets::new(Arc::clone(&version)),
            credit: Mutex::default(),
            open_calls: OpenCalls::default(),
            recent_calls: Mutex::default(),
            version,
        })
    }

    /// Whether the account was admitted before, or its budget is known without a request to the chain.
    pub(crate) fn is_known(&self, account: &Account) -> bool {
        self.ledgers.contains(account) || self.budgets.is_cached(account)
    }

    /// Admits a call over HTTP, and keeps its cap for the settlement.
    pub(crate) async fn admit_signed(&self, signed: &SignedCall) -> Result<Admission, ApiError> {
        let call = &signed.call;
        // Calls can overtake each other, and the highest cap pays for all of them.
        let known_cap = self.ledgers.read(&call.account, |ledger| ledger.cap).flatten();
        let highest_cap = known_cap.map_or(signed.cap, |known| known.amount.max(signed.cap));
        let unreachable =
            |error: anyhow::Error| ApiError::unavailable("chain_unreachable", error.to_string(), 2);
        let budget = self.budgets.get(call).await.map_err(unreachable)?;
        let admission = self.admit(call, &budget, Source::Signed { cap: U256::from(highest_cap) })?;
        if !self.has_fee_or_credit(call.account, &budget).await.map_err(unreachable)? {
            return Err(AdmissionError::KeyFeeOwed.into());
        }
        let cap = Cap { amount: signed.cap, signature: signed.signature };
        self.ledgers.change(call, self.version.state().node_count(), |ledger| ledger.note_cap(*call, cap));
        Ok(admission)
    }

    /// Whether the caller's key has paid this version's *key fee*, which covers the gas of a settlement, or may call on
    /// the small credit that all keys without that fee share.
    async fn has_fee_or_credit(&self, account: Account, budget: &Budget) -> Result<bool> {
        if !budget.owes_key_fee {
            self.credit.lock().note_fee_paid(&account);
            return Ok(true);
        }
        let settlement_cost = self.version.earnings_to_cover_gas(SETTLEMENT_GAS).await?;
        let earned = self.totals(&account)[self.version.me];
        Ok(self.credit.lock().grant(account, earned, settlement_cost))
    }

    /// Admits or refuses a trigger. Fails if the chain cannot be read.
    pub(crate) async fn admit_trigger(&self, call: &Call) -> Result<Result<Admission, AdmissionError>> {
        let price = self.version.call_reserve().await?;
        let budget = self.budgets.get(call).await?;
        Ok(self.admit(call, &budget, Source::Trigger { price }))
    }

    fn admit(&self, call: &Call, budget: &Budget, source: Source) -> Result<Admission, AdmissionError> {
        let state = self.version.state();

        // A call that ends is first added to the totals, and then ceases to be open. The totals are read under this
        // lock, so the decision sees such a call in the totals, among the open calls, or in both, and never misses it.
        let mut open_calls = self.open_calls.lock();
        let application = Application {
            source,
            epoch: call.account.epoch,
            budget,
            version_id: self.version.id,
            version: &state.record,
            me: self.version.me,
            totals: &self.totals(&call.account),
            open_calls: open_calls.get(&call.account).copied().unwrap_or(0),
        };
        application.decide()?;
        *open_calls.entry(call.account).or_default() += 1;
        Ok(Admission { open_calls: Arc::clone(&self.open_calls), account: call.account })
    }

    /// Adds what the nodes have earned by a call that no transaction pays for.
    pub(crate) fn count(&self, call: &Call, report: &Report) {
        if self.ledgers.may_have_counted(call) {
            return;
        }
        let state = self.version.state();
        let shares = contract::shares(&state.record, call.id(), report.bill, report.paid);
        self.ledgers.change(call, shares.len(), |ledger| ledger.count(call.timestamp(), &shares));
        self.credit.lock().count(&call.account, shares[self.version.me]);

        let ended = EndedCall {
            call: *call,
            status: report.status,
            revealed: report.revealed,
            paid: report.paid,
            price: contract::with_owner_fee(&state.record, shares.into_iter().sum()),
        };
        let mut recent_calls = self.recent_calls.lock();
        recent_calls.push_front(ended);
        recent_calls.truncate(RECENT_CALLS);
    }

    /// The calls that were counted last, newest first.
    pub(crate) fn recent_calls(&self) -> Vec<EndedCall> {
        self.recent_calls.lock().iter().copied().collect()
    }

    /// What each node has earned from an account, by this node's count.
    pub(crate) fn totals(&self, account: &Account) -> Vec<U256> {
        self.ledgers.read(account, Ledger::totals).unwrap_or_else(|| self.no_earnings())
    }

    /// Tells anybody what the nodes have earned from an account. Only its caller also gets the signed cap.
    pub(crate) fn statement(&self, request: &StatementRequest) -> Statement {
        let time = self.version.context.now().as_secs();
        let sender = request.token.and_then(|token| recover(self.version.access_digest(), &token));
        let is_caller = sender == Some(request.account.caller);
        let of_ledger = |ledger: &Ledger| {
            let shown_cap = ledger.cap.filter(|_| is_caller);
            Statement {
                time,
                totals: ledger.totals(),
                before: ledger.totals_before(request.before),
                cap: shown_cap.map(|cap| (ledger.call, U256::from(cap.amount), cap.signature)),
            }
        };
        let empty = || Statement { time, totals: self.no_earnings(), before: self.no_earnings(), cap: None };
        self.ledgers.read(&request.account, of_ledger).unwrap_or_else(empty)
    }

    fn no_earnings(&self) -> Vec<U256> {
        vec![U256::ZERO; self.version.state().node_count()]
    }
}
