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

/// A budget accepts this many times the highest price that its payer saw.
const PRICE_ROOM: u64 = 2;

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
        let summary = |(key, budget): (BudgetKey, CallBudget)| BudgetSummary {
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
        let key = self.key(self.client().address().await?, spender);
        self.deposit(key, self.token.parse(amount)?, self.record(self.info.latest).await?.maxPrice).await
    }

    pub(crate) fn key(&self, payer: Address, spender: Spender) -> BudgetKey {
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

    pub(crate) async fn own_budgets(&self) -> Result<Vec<(BudgetKey, CallBudget)>> {
        let (payer, mut all) = (self.client().address().await?, Vec::<(BudgetKey, CallBudget)>::new());
        let events =
            self.events::<IFunctionBook::BudgetChanged>(Some(payer.into_word()), self.info.createdIn);
        for (event, _) in events.await? {
            let key = BudgetKey { id: self.id, payer, caller: event.caller, kind: event.kind };
            if all.iter().all(|(known, _)| *known != key) {
                all.push((key.clone(), self.budget(&key).await?));
            }
        }
        all.retain(|(_, budget)| budget.balance + budget.reserved != 0 || budget.closesAt != 0);
        Ok(all)
    }

    pub(crate) async fn deposit(
        &self,
        key: BudgetKey,
        amount: U256,
        price: u128,
    ) -> Result<Vec<StepReceipt>> {
        if self.budget(&key).await?.closesAt != 0 {
            return Err(Error::new(ErrorKind::Refused, "the budget has its notice, and takes no calls")
                .hint("finish `iono fn close` first"));
        }
        let (chain, sender, mut sent) = (self.client().chain(), self.client().sender().await?, Vec::new());
        self.token.require_balance(chain, sender.address(), amount).await?;
        allowance::approve(chain, &sender, &self.token, *self.functions.book.address(), amount, &mut sent)
            .await?;
        let limit = U96::saturating_from(U256::from(price) * U256::from(PRICE_ROOM));
        let call =
            IFunctionBook::depositCall { key, amount: U96::saturating_from(amount), priceLimit: limit };
        let doing = format!("deposit {}", self.token.show(amount));
        sent.push(sender.send_last(self.functions.step("deposit", doing, &call)).await?);
        Ok(sent)
    }
}
