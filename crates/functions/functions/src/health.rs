//! Finds what keeps a function from answering: too few ready nodes, and budgets that pay no call. A *finding* is one
//! such problem with its remedy. That the function's leases end is found in [`FunctionLife`], and passed on here.
//!
//! A *budget* is money that a payer has set aside for one *spender*: a key that signs calls over HTTP, an account or a
//! contract that sends requests on the chain, or the function's triggers. It pays a call only if it has enough, and if
//! the call's price is within the limit that the payer has set.

use alloy::primitives::U256;
use futures::future::join_all;
use iono_client::Result;
use iono_client::token::Token;
use iono_function_protocol::contract::work_price;
use iono_health::{Finding, Kind, Severity};
use iono_rounds::{Kind as CallKind, quorum};

use crate::budget::{OwnBudget, Spender};
use crate::function::{Function, Version};
use crate::life::{FunctionLife, about};
use crate::nodes::Node;
use crate::summary::{FunctionSummary, ready_nodes};

/// A budget beside what one call needs of it, in the token's smallest unit.
#[derive(Debug, Clone, Copy)]
struct BudgetCheck {
    spender: Spender,
    /// What the budget has left for calls.
    funds: U256,
    /// The most that one call costs.
    price: U256,
    /// Whether its payer's limit lets the call through.
    accepts_price: bool,
}

impl Function {
    /// The findings that the function has stopped, is about to, or has too few ready nodes. It reads the chain and asks
    /// the nodes.
    pub async fn findings(&self) -> Result<Vec<Finding>> {
        if self.is_closed() {
            return Ok(Vec::new());
        }
        let life = self.life().await?;
        let mut findings = Vec::from_iter(life.finding.clone());
        if self.should_answer(&life) {
            let nodes = self.nodes(&self.version(self.info.current).await?).await?;
            let statuses = join_all(nodes.iter().map(Node::status)).await;
            let ready = statuses.iter().flatten().filter(|status| status.is_ready).count();
            findings.extend(unavailable(&self.name(), ready, nodes.len()));
        }
        Ok(findings)
    }

    /// [`Self::findings`] and [`Self::findings_of_budgets`] for a caller that has asked the nodes already.
    pub async fn findings_from(
        &self,
        summary: &FunctionSummary,
        life: &FunctionLife,
    ) -> Result<Vec<Finding>> {
        let mut findings = Vec::from_iter(life.finding.clone());
        if self.should_answer(life) {
            findings.extend(unavailable(&self.name(), ready_nodes(&summary.nodes), summary.nodes.len()));
        }
        // A client without an account has no budgets.
        if self.client().address().await.is_ok() {
            findings.extend(self.findings_of_budgets().await?);
        }
        Ok(findings)
    }

    /// Whether the function has a version, is open, and has leases for enough nodes. Only then are its nodes judged.
    fn should_answer(&self, life: &FunctionLife) -> bool {
        let has_started = !self.info.current.is_zero();
        has_started && !self.is_closed() && life.paid_until.is_some()
    }

    /// A finding for each of the account's budgets that no longer pays a call. It reads the function's logs since its
    /// creation.
    pub async fn findings_of_budgets(&self) -> Result<Vec<Finding>> {
        if self.is_closed() || self.info.current.is_zero() {
            return Ok(Vec::new());
        }
        let mut budgets = self.all_own_budgets().await?;
        budgets.retain(OwnBudget::is_in_use);
        if budgets.is_empty() {
            return Ok(Vec::new());
        }
        let version = self.version(self.info.current).await?;
        let mut findings = Vec::new();
        for budget in &budgets {
            let check = self.check_budget(budget, &version).await?;
            findings.extend(check.and_then(|check| unpaid_call(&self.name(), check, &self.token)));
        }
        Ok(findings)
    }

    /// The budget beside what one call needs of it; `None` for a budget from which this version takes no calls.
    async fn check_budget(&self, budget: &OwnBudget, version: &Version) -> Result<Option<BudgetCheck>> {
        let OwnBudget { key, record } = budget;
        if key.kind == CallKind::Signed as u8 {
            let price = work_price(&version.record);
            let work_limit = self.work_limit(key).await?.within(record);
            let accepts_price =
                record.priceLimit >= version.record.maxPrice && U256::from(work_limit) >= price;
            let funds = U256::from(budget.funds());
            return Ok(Some(BudgetCheck { spender: Spender::Key(key.caller), funds, price, accepts_price }));
        }
        let is_for_triggers = key.kind == CallKind::Trigger as u8;
        // Without triggers, that budget has only paid the fees for joining.
        if is_for_triggers && version.definition.triggers.is_empty() {
            return Ok(None);
        }
        let price = self.request_price(version.id, &version.record).await?;
        Ok(Some(BudgetCheck {
            spender: if is_for_triggers { Spender::Triggers } else { Spender::Chain(key.caller) },
            funds: U256::from(record.balance),
            price,
            accepts_price: is_for_triggers || U256::from(record.priceLimit) >= price,
        }))
    }
}

/// The finding that fewer nodes are ready than a result needs.
fn unavailable(name: &str, ready_nodes: usize, nodes: usize) -> Option<Finding> {
    let needed = quorum(nodes);
    if ready_nodes >= needed {
        return None;
    }
    let text = format!("{ready_nodes} of its {nodes} nodes are ready, and a result needs {needed}");
    let remedy = format!("`iono fn show {name}` says why, and `iono fn repair {name}` replaces lost nodes");
    let finding = about(name).finding(Kind::Function, "unavailable", text, remedy);
    Some(finding.with_severity(Severity::Critical).once_it_has_lasted())
}

/// How a finding names a budget.
struct BudgetNames {
    /// Tells the finding apart from those about the function's other budgets.
    matter: String,
    /// What the budget pays for, in words.
    purpose: String,
    /// The options of `iono fn budget` that select the budget.
    options: String,
}

impl BudgetNames {
    fn of(spender: Spender) -> Self {
        match spender {
            Spender::Key(caller) => Self {
                matter: format!("budget:http:{caller:#x}"),
                purpose: format!("calls over HTTP by {caller}"),
                options: format!("--caller {caller}"),
            },
            Spender::Chain(caller) => Self {
                matter: format!("budget:chain:{caller:#x}"),
                purpose: format!("requests by {caller}"),
                options: format!("--chain --caller {caller}"),
            },
            Spender::Triggers => Self {
                matter: "budget:triggers".to_owned(),
                purpose: "triggers".to_owned(),
                options: "--triggers".to_owned(),
            },
        }
    }
}

/// The finding that a budget has too little money for a call, or too low a limit.
fn unpaid_call(name: &str, check: BudgetCheck, token: &Token) -> Option<Finding> {
    let BudgetNames { matter, purpose, options } = BudgetNames::of(check.spender);
    let command = format!("iono fn budget {name} {options}");
    let price = token.show(check.price);
    let (text, remedy) = if check.funds < check.price {
        (
            format!("its budget for {purpose} has {}, and a call needs {price}", token.show(check.funds)),
            format!("`{command} AMOUNT` fills it"),
        )
    } else if !check.accepts_price {
        (
            format!("its budget for {purpose} has a limit below the present price of a call"),
            format!("`{command} 0 --max-price AMOUNT` accepts the price of {price}"),
        )
    } else {
        return None;
    };
    // The price of gas has short peaks, and an open request reserves money for a moment. So the finding counts only
    // once it has lasted.
    Some(
        about(name)
            .finding(Kind::Funds, &matter, text, remedy)
            .with_severity(Severity::Critical)
            .once_it_has_lasted(),
    )
}

#[cfg(test)]
mod tests {
    use alloy::primitives::Address;

    use super::*;

    #[test]
    fn a_function_is_unavailable_without_a_quorum_of_ready_nodes() {
        assert_eq!([4, 3, 2].map(|ready| unavailable("a", ready, 4).is_some()), [false, false, true]);
    }

    #[test]
    fn a_budget_has_to_hold_and_to_accept_the_price_of_a_call() {
        let token = Token {
            id: 1,
            symbol: "DUSD".into(),
            asset: Address::ZERO,
            decimals: 0,
            enabled: true,
            spon: false,
            price: 1,
        };
        for (spender, funds, accepts_price, expected) in [
            (Spender::Triggers, 5, true, None),
            (Spender::Triggers, 4, true, Some("`iono fn budget a --triggers AMOUNT`")),
            (Spender::Key(Address::ZERO), 4, true, Some("a --caller 0x0000")),
            (Spender::Chain(Address::ZERO), 9, false, Some("0000 0 --max-price AMOUNT`")),
        ] {
            let check =
                BudgetCheck { spender, funds: U256::from(funds), price: U256::from(5), accepts_price };
            let remedy = unpaid_call("a", check, &token).map(|finding| finding.remedy);
            assert_eq!(remedy.is_some(), expected.is_some(), "{check:?}");
            assert!(remedy.unwrap_or_default().contains(expected.unwrap_or_default()), "{check:?}");
        }
    }
}
