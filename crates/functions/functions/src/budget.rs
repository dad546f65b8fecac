//! Budgets: what pays for calls (SS-6).

use alloy::primitives::aliases::U96;
use alloy::primitives::{Address, U256};
use iono_bindings::{BudgetKey, CallBudget, IFunctionBook};
use iono_client::chain::CallContext as _;
use iono_client::tx::StepReceipt;
use iono_client::{Amount, Error, ErrorKind, Result, allowance};
use iono_rounds::Kind;
use serde::Serialize;
use ts_rs::TS;

use crate::function::Function;

/// A budget accepts this many times the highest price that its payer saw, so a new version cannot charge any price.
const PRICE_LIMIT_MULTIPLE: u64 = 2;

/// Who can spend a budget.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Spender {
    /// A key that signs calls over HTTP.
    Key(Address),
    /// A contract or an account that sends requests on the chain.
    Chain(Address),
    /// The function's triggers.
    Triggers,
}

/// A budget.
#[derive(Debug, Clone, Serialize, TS)]
pub struct BudgetSummary {
    /// `http`, `chain` or `triggers`.
    pub kind: &'static str,
    /// Who can spend it; zero for triggers.
    #[ts(type = "string")]
    pub caller: Address,
    /// What is free. Calls over HTTP are taken from it later.
    pub balance: Amount,
    /// For open requests, or for what the nodes of a version have not collected.
    pub reserved: Amount,
    /// The highest price of a call that it accepts.
    pub price_limit: Amount,
    /// When its notice ends, in unix seconds.
    pub closes_at: Option<u64>,
}

/// A budget of the client's account.
pub(crate) struct OwnBudget {
    pub(crate) key: BudgetKey,
    pub(crate) record: CallBudget,
}

impl OwnBudget {
    /// All that it holds, whether that is reserved or not.
    pub(crate) fn funds(&self) -> u128 {
        self.record.balance + self.record.reserved
    }
}

pub(crate) fn kind_name(kind: Kind) -> &'static str {
    match kind {
        Kind::Request => "chain",
        Kind::Trigger => "triggers",
        Kind::Signed => "http",
    }
}

impl Function {
    /// The account's budgets that hold money or have their notice.
    pub async fn budgets(&self) -> Result<Vec<BudgetSummary>> {
        let amount = |units: u128| self.token.amount(U256::from(units));
        let summary = |OwnBudget { key, record: budget }| BudgetSummary {
            kind: Kind::from_number(key.kind).map_or("", kind_name),
            caller: key.caller,
            balance: amount(budget.balance),
            reserved: amount(budget.reserved),
            price_limit: amount(budget.priceLimit),
            closes_at: Some(budget.closesAt).filter(|time| *time != 0),
        };
        Ok(self.own_budgets().await?.into_iter().map(summary).collect())
    }

    /// Adds whole tokens, such as `12.5`, to a budget of the account, and accepts the present price.
    pub async fn fill(&self, spender: Spender, amount: &str) -> Result<Vec<StepReceipt>> {
        if spender == Spender::Triggers {
            self.require_owner().await?;
        }
        let key = self.budget_key(self.client().address().await?, spender);
        let amount = self.token.parse(amount)?;
        let latest = self.record(self.info.latest).await?;
        self.deposit(key, amount, latest.maxPrice).await
    }

    pub(crate) fn budget_key(&self, payer: Address, spender: Spender) -> BudgetKey {
        let (caller, kind) = match spender {
            Spender::Key(key) => (key, Kind::Signed),
            Spender::Chain(caller) => (caller, Kind::Request),
            Spender::Triggers => (Address::ZERO, Kind::Trigger),
        };
        BudgetKey { id: self.id, payer, caller, kind: kind as u8 }
    }

    pub(crate) async fn budget(&self, key: &BudgetKey) -> Result<CallBudget> {
        self.functions.book.budgetOf(key.clone()).call().await.or_call("cannot read the budget")
    }

    /// The account's budgets that hold money or have their notice. The contract has no list, so its events name them.
    pub(crate) async fn own_budgets(&self) -> Result<Vec<OwnBudget>> {
        let payer = self.client().address().await?;
        let changes =
            self.events::<IFunctionBook::BudgetChanged>(Some(payer.into_word()), self.info.createdIn).await?;
        let mut budgets: Vec<OwnBudget> = Vec::new();
        for change in changes {
            let key = BudgetKey { id: self.id, payer, caller: change.event.caller, kind: change.event.kind };
            if budgets.iter().all(|known| known.key != key) {
                let record = self.budget(&key).await?;
                budgets.push(OwnBudget { key, record });
            }
        }
        budgets.retain(|budget| budget.funds() != 0 || budget.record.closesAt != 0);
        Ok(budgets)
    }

    /// Adds to a budget, and lets it accept calls that cost up to `max_price`, with room for a later version.
    pub(crate) async fn deposit(
        &self,
        key: BudgetKey,
        amount: U256,
        max_price: u128,
    ) -> Result<Vec<StepReceipt>> {
        if self.budget(&key).await?.closesAt != 0 {
            return Err(Error::new(ErrorKind::Refused, "the budget has its notice, and takes no calls")
                .hint("finish `iono fn close` first"));
        }
        let chain = self.client().chain();
        let sender = self.client().sender().await?;
        let mut sent = Vec::new();
        self.token.require_balance(chain, sender.address(), amount).await?;
        allowance::approve(chain, &sender, &self.token, *self.functions.book.address(), amount, &mut sent)
            .await?;
        let limit = U96::saturating_from(U256::from(max_price) * U256::from(PRICE_LIMIT_MULTIPLE));
        let call =
            IFunctionBook::depositCall { key, amount: U96::saturating_from(amount), priceLimit: limit };
        let doing = format!("deposit {}", self.token.show(amount));
        sent.push(sender.send_last(self.functions.step("deposit", doing, &call)).await?);
        Ok(sent)
    }
}
