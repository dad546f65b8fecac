//! Admits calls that have no reserve on the chain, and counts what they owe.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use alloy::primitives::{B256, U256};
use anyhow::Result;
use futures::future::try_join_all;
use iono_bindings::CallBudget;
use iono_database::{Change, SharedStore};
use iono_functions::contract::{self, max_share, with_owner_fee};
use iono_functions::wire::{self, EndedCall, SignedCall, Statement, StatementRequest};
use iono_lease_api::ApiError;
use iono_rounds::{Account, Call, Kind, Outcome, recover};
use parking_lot::Mutex;

use super::Member;
use crate::ledger::{Cap, Ledger};

const LEDGERS: &str = "function_ledger";
/// Open calls of one account.
const MAX_OPEN: usize = 32;
/// Budgets that are kept in memory.
const MAX_BUDGETS: usize = 10_000;
/// Calls that the status lists.
const RECENT: usize = 50;

/// A budget at one block.
pub(super) struct Budget {
    pub(super) record: CallBudget,
    is_allowed: bool,
    /// What each node was paid in its epoch.
    pub(super) settled: Vec<U256>,
}

impl Budget {
    /// What a version can settle from.
    pub(super) fn funds_for(&self, version: B256) -> U256 {
        let CallBudget { balance, reserved, reservedFor, .. } = self.record;
        U256::from(balance)
            + U256::from(if reservedFor.is_zero() || reservedFor == version { reserved } else { 0 })
    }

    /// The part of that which no other version can take.
    pub(super) fn reserve_of(&self, version: B256) -> U256 {
        U256::from(if self.record.reservedFor == version { self.record.reserved } else { 0 })
    }
}

#[derive(Default)]
pub(super) struct Accounts {
    /// By account with epoch 0.
    budgets: Mutex<(u64, HashMap<Account, Arc<Budget>>)>,
    pub(super) ledgers: Mutex<HashMap<Account, Ledger>>,
    open: Arc<Mutex<HashMap<Account, usize>>>,
    unsaved: Mutex<HashSet<Account>>,
    /// The time of each account's latest call that was counted before this start.
    counted_until: HashMap<Account, u64>,
}

/// An open call of an account.
pub(crate) struct Admission(Arc<Mutex<HashMap<Account, usize>>>, Account);

impl Drop for Admission {
    fn drop(&mut self) {
        let mut open = self.0.lock();
        match open.get_mut(&self.1) {
            Some(count) if *count > 1 => *count -= 1,
            _ => drop(open.remove(&self.1)),
        }
    }
}

fn document_key(version: B256, account: &Account) -> String {
    format!("{version}/{}/{}", account.budget(B256::ZERO), account.epoch)
}

impl Accounts {
    pub(super) async fn load(store: &SharedStore, version: B256) -> Result<Self> {
        let (mut accounts, prefix) = (Self::default(), version.to_string());
        for document in store.documents(LEDGERS).await?.into_iter().filter(|one| one.key.starts_with(&prefix))
        {
            let ledger: Ledger = serde_json::from_value(document.body)?;
            accounts.counted_until.insert(ledger.call.account, ledger.latest);
            accounts.ledgers.lock().insert(ledger.call.account, ledger);
        }
        Ok(accounts)
    }

    /// Whether a stored ledger may have this call from before a restart.
    pub(super) fn may_have_counted(&self, call: &Call) -> bool {
        self.counted_until.get(&call.account).is_some_and(|latest| call.time <= *latest)
    }

    /// Stores the changed ledgers with other changes. What a crash loses of them, the other nodes vouch for.
    pub(super) async fn save(
        &self,
        store: &SharedStore,
        version: B256,
        mut changes: Vec<Change>,
    ) -> Result<()> {
        let unsaved = std::mem::take(&mut *self.unsaved.lock());
        for account in &unsaved {
            let key = document_key(version, account);
            changes.push(match self.ledgers.lock().get(account) {
                Some(ledger) => Change::put(LEDGERS, key, ledger)?,
                None => Change::delete(LEDGERS, key),
            });
        }
        if changes.is_empty() {
            return Ok(());
        }
        Ok(store.change(&changes).await.inspect_err(|_| self.unsaved.lock().extend(unsaved))?)
    }

    pub(super) fn removals(&self, version: B256) -> Vec<Change> {
        let accounts: Vec<Account> = self.ledgers.lock().keys().copied().collect();
        let unsaved = self.unsaved.lock().clone();
        accounts
            .iter()
            .chain(&unsaved)
            .map(|account| Change::delete(LEDGERS, document_key(version, account)))
            .collect()
    }

    /// Changes a ledger, and opens it if need be.
    pub(super) fn change(&self, call: &Call, nodes: usize, change: impl FnOnce(&mut Ledger)) {
        change(self.ledgers.lock().entry(call.account).or_insert_with(|| Ledger::new(*call, nodes)));
        self.unsaved.lock().insert(call.account);
    }

    pub(super) fn remove(&self, account: &Account) {
        self.ledgers.lock().remove(account);
        self.unsaved.lock().insert(*account);
    }

    /// These are read again.
    pub(super) fn forget_budgets(&self, has_changed: impl Fn(&Account) -> bool) {
        let (changes, budgets) = &mut *self.budgets.lock();
        budgets.retain(|account, _| !has_changed(account));
        *changes += 1;
    }
}

impl Member {
    /// Whether `admit` needs no request to the chain, or the account has paid before.
    pub(crate) fn knows(&self, account: &Account) -> bool {
        self.accounts.ledgers.lock().contains_key(account)
            || self.accounts.budgets.lock().1.contains_key(&Account { epoch: 0, ..*account })
    }

    pub(super) async fn budget(&self, call: &Call) -> Result<Arc<Budget>> {
        let key = Account { epoch: 0, ..call.account };
        let changes = match &*self.accounts.budgets.lock() {
            (_, budgets) if budgets.contains_key(&key) => return Ok(Arc::clone(&budgets[&key])),
            (changes, _) => *changes,
        };
        let (book, block, state) = (&self.context.book, self.context.feed.head().number.into(), self.state());
        let record = book.budgetOf(contract::budget_key(self.function, &key)).block(block).call().await?;
        let is_allowed = !state.record.terms.allowedOnly
            || key.kind == Kind::Trigger
            || book.isAllowed(self.function, key.caller).block(block).call().await?;
        let named = contract::to_call(&Call { account: Account { epoch: record.epoch, ..key }, ..*call });
        let nodes = if record.balance + record.reserved == 0 && record.priceLimit == 0 {
            0
        } else {
            state.record.nodes.len() as u8
        };
        let reads: Vec<_> = (0..nodes).map(|node| book.settledOf(named.clone(), node).block(block)).collect();
        let settled =
            try_join_all(reads.iter().map(|read| read.call().into_future()).collect::<Vec<_>>()).await?;
        let mut settled: Vec<U256> = settled.into_iter().map(U256::from).collect();
        settled.resize(state.record.nodes.len(), U256::ZERO);
        let budget = Arc::new(Budget { record, is_allowed, settled });
        let (changes_now, budgets) = &mut *self.accounts.budgets.lock();
        if budgets.len() >= MAX_BUDGETS {
            budgets.clear();
        }
        if *changes_now == changes {
            budgets.insert(key, Arc::clone(&budget));
        }
        Ok(budget)
    }

    /// Checks that the budget, and a signed call's cap, cover this call besides all that is owed or open.
    pub(super) async fn admit(
        &self,
        call: &Call,
        signed: Option<&SignedCall>,
    ) -> Result<Admission, ApiError> {
        let unread = |error: anyhow::Error| ApiError::unavailable("chain_unreachable", error.to_string(), 2);
        let (budget, state) = (self.budget(call).await.map_err(unread)?, self.state());
        let (record, version) = (&budget.record, &state.record);
        let no_budget =
            |why: &str| Err(ApiError::forbidden(wire::NO_BUDGET, why, "`iono fn budget` fills one"));
        if !budget.is_allowed {
            return Err(ApiError::forbidden(
                "not_allowed",
                "this key may not call the function",
                "its owner lists callers",
            ));
        }
        if record.epoch != call.account.epoch {
            return Err(ApiError::conflict(wire::OUTDATED, "the budget has another epoch", ""));
        }
        if record.closesAt != 0 || (signed.is_some() && record.priceLimit < version.maxPrice) {
            return no_budget("the budget has its notice, or does not accept this price");
        }
        // In this order, a call that ends meanwhile is open or counted.
        let mut all_open = self.accounts.open.lock();
        let totals = self.totals(&call.account);
        let open = all_open.get(&call.account).copied().unwrap_or(0) + 1;
        let (open, is_busy) = (U256::from(open), open > MAX_OPEN);
        let owed: U256 =
            totals.iter().zip(&budget.settled).map(|(total, paid)| total.saturating_sub(*paid)).sum();
        let gas = if signed.is_some() { U256::from(version.terms.gasCap) } else { U256::ZERO };
        let prices = (U256::from(version.maxPrice) - gas) * open;
        // A trigger's transaction is paid from the balance alone.
        if with_owner_fee(version, owed) + prices > budget.funds_for(self.version)
            || (signed.is_none() && prices > U256::from(record.balance))
        {
            return no_budget("the budget is used up");
        }
        let needed = totals[self.me].max(budget.settled[self.me]) + max_share(version) * open;
        if signed.is_some_and(|signed| U256::from(signed.cap) < needed) {
            return Err(ApiError::conflict(
                wire::OUTDATED,
                format!("the cap has to be at least {needed}"),
                "",
            ));
        }
        if is_busy {
            return Err(ApiError::unavailable("busy", format!("this key has {MAX_OPEN} open calls"), 1));
        }
        *all_open.entry(call.account).or_default() += 1;
        drop(all_open);
        if let Some(SignedCall { cap, signature, .. }) = signed {
            let cap = Cap { amount: *cap, signature: *signature };
            self.accounts.change(call, totals.len(), |ledger| ledger.note_cap(*call, cap));
        }
        Ok(Admission(Arc::clone(&self.accounts.open), call.account))
    }

    /// Counts a call that no transaction ends.
    pub(super) fn count(&self, call: &Call, Outcome { report, .. }: &Outcome) {
        if self.accounts.may_have_counted(call) {
            return;
        }
        let state = self.state();
        let shares = contract::shares(&state.record, call.id(), report.bill, report.paid);
        self.accounts.change(call, shares.len(), |ledger| {
            ledger.add(call.time, &shares);
            ledger.latest = ledger.latest.max(call.time);
        });
        let (price, mut recent) =
            (with_owner_fee(&state.record, shares.into_iter().sum()), self.recent.lock());
        recent.push_front(EndedCall {
            call: *call,
            status: report.status,
            revealed: report.revealed,
            paid: report.paid,
            price,
        });
        recent.truncate(RECENT);
    }

    pub(super) fn totals(&self, account: &Account) -> Vec<U256> {
        self.statement(StatementRequest { account: *account, before: 0, token: None }).totals
    }

    pub(crate) fn statement(
        &self,
        StatementRequest { account, before, token }: StatementRequest,
    ) -> Statement {
        let (time, none) = (self.context.now(), vec![U256::ZERO; self.state().record.nodes.len()]);
        let digest =
            || wire::access_digest(&self.context.domain, self.version, self.context.host.host_id.provider.0);
        let is_caller = token.is_some_and(|token| recover(digest(), &token) == Some(account.caller));
        match self.accounts.ledgers.lock().get(&account) {
            Some(ledger) => {
                let cap = ledger
                    .cap
                    .filter(|_| is_caller)
                    .map(|cap| (ledger.call, U256::from(cap.amount), cap.signature));
                Statement { time, totals: ledger.totals(), before: ledger.before(before), cap }
            }
            None => Statement { time, totals: none.clone(), before: none, cap: None },
        }
    }
}
