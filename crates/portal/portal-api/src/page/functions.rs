//! Trusted functions (SS-10): the page reads them, and a browser's wallet pays for their calls. What builds or reads
//! files of this machine is left to `iono fn`.
//!
//! The page shows two accounts together: the *connected* one, whose wallet is in the browser, and the *terminal's*,
//! which is the key of `iono` on this machine. A *budget* is money that an account has set aside for a function's
//! calls.

use std::sync::Arc;

use alloy::primitives::{Address, B256};
use axum::extract::{Query, State};
use axum::routing::get;
use axum::{Json, Router};
use iono_client::{Client, Error, ErrorKind, Level, Result};
use iono_functions::backlog::Backlog;
use iono_functions::summary::{FunctionRow, FunctionSummary};
use iono_functions::{BudgetSummary, FunctionLife, Functions, Spender};
use iono_health::Finding;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::job::Job;
use super::portal::{Portal, Reader, document};
use crate::handler_error::Answered;

pub(super) fn routes() -> Router<Arc<Portal>> {
    Router::new().route("/api/functions", get(list)).route("/api/function", get(show))
}

/// A function with the budgets of the connected account, and those of the key of `iono`.
#[derive(Serialize, JsonSchema)]
pub(super) struct FunctionDetails {
    function: FunctionSummary,
    life: FunctionLife,
    backlog: Backlog,
    terminal_budgets: Vec<BudgetSummary>,
    /// What needs the attention of the function's owner, or of the payers of these budgets.
    findings: Vec<Finding>,
}

#[derive(Deserialize)]
struct Named {
    /// `NAME`, `OWNER/NAME` or an id.
    name: String,
}

/// The functions for the key of `iono`, which deploys them. `None` without a key, or if it is the connected account.
async fn of_terminal(portal: &Portal, connected: Address) -> Result<Option<Functions>> {
    match portal.machine.terminal_account()?.filter(|key| *key != connected) {
        Some(key) => Functions::of(&portal.reader(key).await?).map(Some),
        None => Ok(None),
    }
}

async fn list(State(portal): State<Arc<Portal>>, Reader(client): Reader) -> Answered<Vec<FunctionRow>> {
    let mut all = Functions::of(&client)?.own().await?;
    if let Some(terminal) = of_terminal(&portal, client.address().await?).await? {
        all.extend(terminal.own().await?);
    }
    let mut rows = Vec::new();
    for function in &all {
        rows.push(function.row_with(&function.life().await?));
    }
    Ok(Json(rows))
}

async fn show(
    State(portal): State<Arc<Portal>>,
    Reader(client): Reader,
    Query(Named { name }): Query<Named>,
) -> Answered<FunctionDetails> {
    let functions = Functions::of(&client)?;
    let account = client.address().await?;
    let terminal = of_terminal(&portal, account).await?;
    // A name without an owner may be that of either account's function.
    let id = match (functions.find(&name).await, &terminal) {
        (Err(error), Some(terminal)) if error.kind == ErrorKind::NotFound => terminal.find(&name).await?.id,
        (found, _) => found?.id,
    };
    // Each account sees its own budgets, so the function is read once as each.
    let found = functions.find(&id.to_string()).await?;
    let life = found.life().await?;
    let backlog = found.backlog().await?;
    let mut function = found.summary().await?;
    let is_connected = !account.is_zero();
    if !is_connected {
        function.budgets.clear();
    }
    let mut findings = found.findings_from(&function, &life).await?;
    let mut terminal_budgets = Vec::new();
    if let Some(terminal) = terminal {
        let seen_by_terminal = terminal.find(&id.to_string()).await?;
        terminal_budgets = seen_by_terminal.budgets().await?;
        findings.extend(seen_by_terminal.findings_of_budgets().await?);
    }
    Ok(Json(FunctionDetails { function, life, backlog, terminal_budgets, findings }))
}

/// The choices of `iono fn budget`.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct FillBudget {
    function: B256,
    /// Whole tokens.
    amount: String,
    /// The account that may spend the budget; by default the connected one.
    caller: Option<Address>,
    #[serde(default)]
    chain: bool,
    #[serde(default)]
    triggers: bool,
    /// The most that one call may take, in whole tokens.
    max_price: Option<String>,
}

impl FillBudget {
    pub(super) async fn run(self, client: &Client) -> Result<Value> {
        let function = Functions::of(client)?.find(&self.function.to_string()).await?;
        let caller = self.caller.unwrap_or(client.address().await?);
        let spender = if self.triggers {
            Spender::Triggers
        } else if self.chain {
            Spender::Chain(caller)
        } else {
            Spender::Key(caller)
        };
        let transactions = match &self.max_price {
            Some(max_price) => function.fill_with_limit(spender, &self.amount, max_price).await?,
            None => function.fill(spender, &self.amount).await?,
        };
        let budgets = function.budgets().await?;
        Ok(json!({"budgets": budgets, "transactions": transactions}))
    }
}

/// Withdraws a payer's budgets, as `iono fn close` does. It refuses the function's owner, for whom that command would
/// also end the function.
pub(super) async fn withdraw_budgets(client: &Client, job: &Job, id: B256) -> Result<Value> {
    let function = Functions::of(client)?.find(&id.to_string()).await?;
    if function.info.owner == client.address().await? {
        return Err(Error::new(ErrorKind::Refused, "the owner's budgets end with the function")
            .hint("`iono fn close` ends both"));
    }
    let closed = function.close(&|_| {}).await?;
    job.say(Level::Note, format!("withdrew {}", closed.withdrawn));
    if closed.repeat_at.is_some() {
        job.say(Level::Note, format!("{} can be withdrawn when the notice has ended", closed.remaining));
    }
    document(closed)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::page::action::Action;

    #[test]
    fn no_request_names_a_file_or_runs_a_command_of_the_terminal() {
        let fill = json!({"action": "fill_budget", "function": B256::ZERO, "amount": "1"});
        assert!(Action::parse(&fill).is_ok());
        for field in ["file", "dir", "args"] {
            let mut request = fill.clone();
            request[field] = json!(".");
            assert!(Action::parse(&request).is_err(), "{field}");
        }
        for action in ["fn", "db", "new", "try", "deploy", "call", "cost", "serve", "logs"] {
            assert!(Action::parse(&json!({"action": action, "dir": "."})).is_err(), "{action}");
        }
    }
}
