//! Reads and fills budgets, which pay for a function's calls (SS-6). `iono fn budget` and each deployment use it.
//!
//! A budget is money in `FunctionBook` that a *payer* has set aside for one caller of one function. It pays for one
//! kind of call: over HTTP (`Kind::Signed`), by a transaction (`Kind::Request`), or by a trigger. To withdraw, the payer
//! gives *notice* and waits three days, in which the nodes collect what they are owed.
//!
//! The function's owner can publish a dearer version at any time, so each deposit also sets [`Limits`]. The *price
//! limit* bounds work and gas of one call together. A budget for calls over HTTP also has a lower *limit for work*,
//! since those calls cost no gas.
//!
//! A *metered* version, one in format 2 on a market with a `GasMeter`, repays gas at its present price. Its nodes get a
//! *key fee* from the first deposit into a budget for calls over HTTP, for the gas of collecting from that budget.

mod limits;

use alloy::primitives::aliases::U96;
use alloy::primitives::{Address, B256, U256};
use iono_bindings::{BudgetKey, CallBudget, IFunctionBook};
use iono_client::chain::CallContext as _;
use iono_client::tx::{Step, StepReceipt};
use iono_client::{Amount, Error, ErrorKind, Result, allowance};
use iono_function_protocol::gas::Meter;
use iono_rounds::Kind;
use schemars::JsonSchema;
use serde::Serialize;

pub(crate) use self::limits::Limits;
use crate::function::Function;

/// A deposit into a budget that has money is more than this multiple of its key fee. Otherwise an owner could publish
/// a version with many nodes of its own, and take most of a routine deposit.
const TOP_UP_FEE_MULTIPLE: u64 = 5;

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

/// Money that a payer has set aside for the calls of one caller.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct BudgetSummary {
    /// The kind of calls that the budget pays for: `http`, `chain` or `triggers`.
    pub kind: &'static str,
    /// Who can spend the budget; zero for triggers.
    #[schemars(with = "String")]
    pub caller: Address,
    /// The free balance. Calls over HTTP are taken from it later.
    pub balance: Amount,
    /// The amount that is reserved for open requests, or for what the nodes of a version have not collected.
    pub reserved: Amount,
    /// The highest price of a call that the budget accepts.
    pub price_limit: Amount,
    /// When the notice period before a withdrawal ends, in unix seconds.
    pub closes_at: Option<u64>,
}

/// A budget of the client's account.
pub(crate) struct OwnBudget {
    /// What names the budget: function, payer, caller and kind of call.
    pub(crate) key: BudgetKey,
    /// The budget's state in the contract. Its `closesAt` is the end of the notice period, or 0 without a notice.
    pub(crate) record: CallBudget,
}

impl OwnBudget {
    /// The budget's balance and reserve together.
    pub(crate) fn funds(&self) -> u128 {
        self.record.balance + self.record.reserved
    }

    /// Whether its payer still wants it to pay calls. That also holds for one that calls have emptied.
    pub(crate) fn is_in_use(&self) -> bool {
        // Such a budget pays for nothing: see `spare_key`.
        let only_stores_work_limit = self.key.kind == Kind::Trigger as u8 && !self.key.caller.is_zero();
        // An empty budget in epoch 0 was emptied by calls, since each withdrawal begins a new epoch.
        let is_withdrawn = self.funds() == 0 && self.record.epoch > 0;
        let has_notice = self.record.closesAt != 0;
        !has_notice && !is_withdrawn && !only_stores_work_limit
    }
}

/// The limit for work of a budget for calls over HTTP.
pub(crate) struct WorkLimit {
    /// The limit in the token's smallest unit; `None` if the payer has set none.
    pub(crate) amount: Option<u128>,
    /// Whether the market's contract knows such limits. If not, the limit is kept under a [`spare_key`].
    is_known_to_contract: bool,
}

impl WorkLimit {
    /// The most that one call may take from the budget.
    pub(crate) fn within(&self, budget: &CallBudget) -> u128 {
        self.amount.map_or(budget.priceLimit, |amount| amount.min(budget.priceLimit))
    }
}

/// The key under which a caller's limit for work is stored on a market of 0.3.0, whose contract has no such limit. It
/// names a budget of triggers with a caller. Such a budget pays for nothing, and only its payer can set its price
/// limit. So that field can keep the limit for work, where every machine with the caller's key finds it.
fn spare_key(key: &BudgetKey) -> BudgetKey {
    BudgetKey { kind: Kind::Trigger as u8, ..key.clone() }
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

    /// Adds whole tokens, such as `12.5`, to a budget of the account. The first deposit sets limits that accept the
    /// present price. A later deposit keeps the budget's limit, and fails if the price has risen above it. Only the
    /// function's owner gets new limits with each deposit. A budget of requests in a metered version always keeps its
    /// limit, which is the payer's cap on gas.
    pub async fn fill(&self, spender: Spender, amount: &str) -> Result<Vec<StepReceipt>> {
        if spender == Spender::Triggers {
            self.require_owner().await?;
        }
        let key = self.budget_key(self.client().address().await?, spender);
        let amount = self.token.parse(amount)?;
        let limits = self.limits_after_deposit(&key, spender).await?;
        self.deposit(key, amount, limits).await
    }

    /// Decides the limits for a deposit whose payer names none.
    async fn limits_after_deposit(&self, key: &BudgetKey, spender: Spender) -> Result<Limits> {
        let former_work_limit = self.work_limit(key).await?.amount;
        let needed = self.needed_limits().await?;
        let default_limits = needed.with_room(former_work_limit);
        let former_limit = self.binding_limit(key).await?;
        let limit_caps_gas = matches!(spender, Spender::Chain(_)) && self.is_metered().await?;

        let is_first_deposit = former_limit == 0;
        if is_first_deposit {
            return Ok(default_limits);
        }
        if limit_caps_gas {
            return Ok(needed.with_chosen(spender, former_limit));
        }
        if key.payer == self.info.owner {
            return Ok(default_limits);
        }

        // Any other payer keeps its former limit. Otherwise the function's owner could publish a dear version, and wait
        // until a payer's routine deposit accepts its price.
        self.require_price_within(former_limit, spender, needed).await?;
        // Without a limit for work, the former limit is the price limit, which also has room for gas.
        let lacks_work_limit = matches!(spender, Spender::Key(_)) && former_work_limit.is_none();
        let limit = if lacks_work_limit { former_limit.min(default_limits.work) } else { former_limit };
        Ok(needed.with_chosen(spender, limit))
    }

    /// As [`Self::fill`], but one call may take at most `max_price` whole tokens, whatever the present price is.
    pub async fn fill_with_limit(
        &self,
        spender: Spender,
        amount: &str,
        max_price: &str,
    ) -> Result<Vec<StepReceipt>> {
        if spender == Spender::Triggers {
            return Err(Error::new(ErrorKind::Usage, "triggers have no price limit"));
        }
        let limit: u128 = self.token.parse(max_price)?.saturating_to();
        let needed = self.needed_limits().await?;
        let key = self.budget_key(self.client().address().await?, spender);
        let amount = self.token.parse(amount)?;
        // A payer can always take its consent back, even if that stops its calls.
        let only_lowers_limit = amount.is_zero() && limit < self.binding_limit(&key).await?;
        if !only_lowers_limit {
            self.require_price_within(limit, spender, needed).await?;
        }
        self.deposit(key, amount, needed.with_chosen(spender, limit)).await
    }

    /// The most that one call may take from a budget: its limit for work if it has one, and else its price limit. It is
    /// 0 before the first deposit.
    async fn binding_limit(&self, key: &BudgetKey) -> Result<u128> {
        if key.kind == Kind::Signed as u8
            && let Some(work_limit) = self.work_limit(key).await?.amount
        {
            return Ok(work_limit);
        }
        Ok(self.budget(key).await?.priceLimit)
    }

    /// The most that one request on the chain by this caller can take from the account's budget, gas included.
    pub async fn request_limit(&self, caller: Address) -> Result<Amount> {
        let key = self.budget_key(self.client().address().await?, Spender::Chain(caller));
        Ok(self.token.amount(U256::from(self.binding_limit(&key).await?)))
    }

    /// The most that one call over HTTP by this key can take from the account's budget, fees included.
    pub async fn call_limit(&self, caller: Address) -> Result<Amount> {
        let key = self.budget_key(self.client().address().await?, Spender::Key(caller));
        Ok(self.token.amount(U256::from(self.binding_limit(&key).await?)))
    }

    /// What the nodes have got as the key fee in these transactions of a deposit.
    #[must_use]
    pub fn key_fee_in(&self, sent: &[StepReceipt]) -> Option<Amount> {
        let paid = sent.iter().find_map(StepReceipt::event::<IFunctionBook::KeyFeePaid>)?;
        Some(self.token.amount(paid.fee))
    }

    /// Fails if one call of this spender can cost more than `limit` at present.
    async fn require_price_within(&self, limit: u128, spender: Spender, needed: Limits) -> Result<()> {
        let price = if matches!(spender, Spender::Chain(_)) {
            let id = self.version_to_accept().await?;
            self.request_price(id, &self.record(id).await?).await?
        } else {
            U256::from(needed.of(spender))
        };
        if price <= U256::from(limit) {
            return Ok(());
        }
        let price = self.token.show(price);
        let limit = self.token.show(U256::from(limit));
        Err(Error::new(ErrorKind::Refused, format!("a call can cost {price}, which is more than {limit}"))
            .hint(
                "the budget is unchanged; name a higher limit with --max-price if the function is worth it",
            ))
    }

    /// The version whose prices a deposit accepts. For the owner that is the latest, even if it has not started. Other
    /// payers accept the version that they are shown, which is the current one if there is one.
    async fn version_to_accept(&self) -> Result<B256> {
        let is_owner = self.client().address().await? == self.info.owner;
        Ok(if is_owner { self.info.latest } else { self.shown_version() })
    }

    /// The lowest limits that accept the prices of [`Self::version_to_accept`].
    async fn needed_limits(&self) -> Result<Limits> {
        Ok(Limits::needed_by(&self.record(self.version_to_accept().await?).await?))
    }

    async fn is_metered(&self) -> Result<bool> {
        let id = self.version_to_accept().await?;
        Ok(self.gas_quote(id, &self.record(id).await?).await?.isMetered)
    }

    /// Fails if a deposit is too small for its key fee. The contract checks this too. But the fee follows the gas
    /// price, which an estimate of gas may see as zero. The estimate would then pass, and the real transaction revert.
    async fn require_key_fee(&self, key: &BudgetKey, amount: U256) -> Result<()> {
        let book = &self.functions.book;
        let pays_for_http_calls = key.kind == Kind::Signed as u8 && !amount.is_zero();
        if !pays_for_http_calls || !Meter::find(book).await?.exists() {
            return Ok(());
        }
        // This is the version whose nodes are owed the fee, or zero if no fee is owed.
        let id = book.keyFeeOwedTo(key.clone()).call().await.or_call("cannot read the key fee")?;
        if id.is_zero() {
            return Ok(());
        }
        let version = self.version(id).await?;
        // The nodes of a stopped function would get the fee for nothing.
        self.require_backing(&version).await?;
        let nodes = U256::from(version.record.nodes.len());
        let fee = self.gas_quote(id, &version.record).await?.keyFee * nodes;
        let budget = self.budget(key).await?;
        let is_top_up = budget.balance + budget.reserved != 0;
        let amount_to_exceed = if is_top_up { fee * U256::from(TOP_UP_FEE_MULTIPLE) } else { fee };
        if amount > amount_to_exceed {
            return Ok(());
        }
        let why =
            format!("the key owes this version's nodes {} for the gas of a settlement", self.token.show(fee));
        Err(Error::new(ErrorKind::Funds, why)
            .hint(format!("to accept that, deposit more than {}", self.token.show(amount_to_exceed))))
    }

    /// Reads a budget's limit for work. A contract that lacks such limits refuses the question, and the limit is then
    /// read from the [`spare_key`].
    pub(crate) async fn work_limit(&self, key: &BudgetKey) -> Result<WorkLimit> {
        let answer = self.functions.book.workLimitOf(key.clone()).call().await;
        match answer.or_call("cannot read the budget's limit") {
            Ok(amount) => Ok(WorkLimit { amount: Some(amount), is_known_to_contract: true }),
            Err(error) if error.kind == ErrorKind::Refused => {
                let amount = self.budget(&spare_key(key)).await?.priceLimit;
                Ok(WorkLimit { amount: (amount != 0).then_some(amount), is_known_to_contract: false })
            }
            Err(error) => Err(error),
        }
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

    /// The account's budgets that hold money or have their notice.
    pub(crate) async fn own_budgets(&self) -> Result<Vec<OwnBudget>> {
        let mut budgets = self.all_own_budgets().await?;
        budgets.retain(|budget| budget.funds() != 0 || budget.record.closesAt != 0);
        Ok(budgets)
    }

    /// Every budget that the account has ever filled. The contract has no list, so its events name them.
    pub(crate) async fn all_own_budgets(&self) -> Result<Vec<OwnBudget>> {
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
        Ok(budgets)
    }

    /// Adds to a budget, and replaces its limits.
    pub(crate) async fn deposit(
        &self,
        key: BudgetKey,
        amount: U256,
        limits: Limits,
    ) -> Result<Vec<StepReceipt>> {
        let budget = self.budget(&key).await?;
        if budget.closesAt != 0 {
            return Err(Error::new(ErrorKind::Refused, "the budget has its notice, and takes no calls")
                .hint("finish `iono fn close` first"));
        }
        self.require_key_fee(&key, amount).await?;
        let chain = self.client().chain();
        let sender = self.client().sender().await?;
        let mut sent = Vec::new();
        let _funds = self.client().lock_funds().await;
        self.token.require_balance(chain, sender.address(), amount).await?;
        allowance::approve(chain, &sender, &self.token, *self.functions.book.address(), amount, &mut sent)
            .await?;
        for step in self.deposit_steps(key, amount, limits).await? {
            sent.extend(sender.send(step).await?);
        }
        sender.finish()?;
        Ok(sent)
    }

    /// The transactions of a deposit. It takes two only if the limit for work has to be stored under a [`spare_key`].
    async fn deposit_steps(&self, key: BudgetKey, amount: U256, limits: Limits) -> Result<Vec<Step>> {
        let doing = format!("deposit {}", self.token.show(amount));
        let amount = U96::saturating_from(amount);
        // Zero would mean that the payer has set no limit.
        let price_limit = U96::saturating_from(limits.price.max(1));
        let work_limit = limits.work.max(1);
        let mut steps = Vec::new();
        if key.kind == Kind::Signed as u8 {
            let former = self.work_limit(&key).await?;
            if former.is_known_to_contract {
                let call = IFunctionBook::depositWithLimitsCall {
                    key,
                    amount,
                    priceLimit: price_limit,
                    workLimit: work_limit,
                };
                return Ok(vec![self.functions.step("deposit", doing, &call)]);
            }
            // The limit comes first, so that no money is ever without it.
            if former.amount != Some(work_limit) {
                let call = IFunctionBook::depositCall {
                    key: spare_key(&key),
                    amount: U96::ZERO,
                    priceLimit: U96::saturating_from(work_limit),
                };
                steps.push(self.functions.step("limit_work", "limit the price of a call", &call));
            }
        }
        let call = IFunctionBook::depositCall { key, amount, priceLimit: price_limit };
        steps.push(self.functions.step("deposit", doing, &call));
        Ok(steps)
    }
}
