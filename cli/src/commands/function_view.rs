//! Functions, their calls and their costs as text.

use alloy::primitives::Bytes;
use iono_client::time::format_timestamp;
use iono_client::{ErrorKind, Result};
use iono_functions::local::Trial;
use iono_functions::summary::{FunctionReputation, FunctionSummary};
use iono_functions::{BudgetSummary, CallResult, Function, Functions};

use crate::context::Context;
use crate::output::{Report, format_pairs, table};

/// Calls in the text of `show`.
const SHOWN_CALLS: usize = 10;
/// Characters of an output in a table.
const SHOWN_OUTPUT: usize = 70;

pub(super) async fn list(context: &Context) -> Result<Report> {
    let rows: Vec<_> =
        Functions::of(context.client().await?)?.own().await?.iter().map(Function::row).collect();
    if rows.is_empty() {
        context.output.note("you have no function; `iono fn new NAME` begins one");
        return Ok(Report::new(&rows, ""));
    }
    let cells = rows.iter().map(|row| {
        vec![row.name.clone(), row.state.to_owned(), row.requests.to_string(), row.id.to_string()]
    });
    Ok(Report::new(&rows, table(&["NAME", "STATE", "REQUESTS", "ID"], cells)))
}

pub(super) fn one(function: &FunctionSummary) -> Report {
    let head = format_pairs(&[
        ("function", format!("{}, {}", function.row.name, function.row.state)),
        ("id", function.row.id.to_string()),
        ("version", format!("{}, {}", function.number, function.version)),
        ("code", function.code.clone()),
        ("hosts", if function.hosts.is_empty() { "none".to_owned() } else { function.hosts.join(", ") }),
        ("highest price", function.max_price.to_string()),
        ("paid on chain", function.spent.to_string()),
        ("owner's fees", function.fees.to_string()),
        ("reputation", reputation(&function.reputation)),
    ]);
    let nodes = function.nodes.iter().map(|node| {
        let numbers = [node.provider.into(), node.lease, node.stake.into(), node.slashes.into()];
        let counts = [node.agreed, node.minority, node.absent].map(u64::from);
        let cells = numbers.into_iter().chain(counts).map(|number: u64| number.to_string());
        cells.chain([date(node.ends_at), node.state.clone()]).collect()
    });
    let reputations = function.nodes.iter().map(|node| {
        let all = &node.reputation;
        let [provider, functions, marks] =
            [node.provider, all.functions, all.marks].map(|number| number.to_string());
        vec![provider, functions, percent(all.uptime.and(Some(all.minority))), percent(all.uptime), marks]
    });
    let calls = function.calls.iter().take(SHOWN_CALLS).map(|call| {
        let status =
            format!("{:?}{}", call.status, if call.callback_failed { ", callback failed" } else { "" });
        vec![
            format!("{:.10}", call.call.to_string()),
            date(call.time),
            call.kind.to_owned(),
            status.to_lowercase(),
            call.paid.to_string(),
            call.price.plain(),
        ]
    });
    let parts = [
        Some(head),
        Some(table(
            &["PROVIDER", "LEASE", "STAKE", "SLASHES", "AGREED", "MINORITY", "ABSENT", "PAID UNTIL", "STATE"],
            nodes,
        )),
        Some(table(&["PROVIDER", "RECENT FUNCTIONS", "MINORITY", "UPTIME", "COMPLAINTS"], reputations)),
        (!function.calls.is_empty())
            .then(|| table(&["CALL", "TIME", "BY", "STATUS", "PAID NODES", "PRICE"], calls)),
        (!function.budgets.is_empty()).then(|| budgets(&function.budgets)),
    ];
    Report::new(function, parts.into_iter().flatten().collect::<Vec<_>>().join("\n\n"))
}

fn reputation(all: &FunctionReputation) -> String {
    let notice = all.unbonds_at.map_or_else(String::new, |time| format!(" until {}", date(time)));
    let lines = [
        all.flag.as_ref().map(|activity| format!("FLAGGED for {activity}")),
        all.is_open_source.then(|| "open source".to_owned()),
        (all.bond.0 != 0).then(|| format!("a bond of {} SPON{notice}", all.bond)),
        all.uptime.map(|_| format!("a result in {} of {} calls", percent(all.uptime), all.calls)),
        all.rating.map(|stars| format!("{stars:.1} stars by {} providers", all.ratings)),
        Some(match all.requests_a_minute {
            Some(0) => "no outbound requests".to_owned(),
            Some(rate) => format!("{rate} outbound requests a minute"),
            None => "as many outbound requests as providers allow".to_owned(),
        }),
        Some(format!("created {}", date(all.created_at))),
    ];
    lines.into_iter().flatten().collect::<Vec<_>>().join("; ")
}

fn percent(share: Option<f64>) -> String {
    share.map_or("-".to_owned(), |share| format!("{:.1}%", share * 100.0))
}

pub(super) fn budgets(budgets: &[BudgetSummary]) -> String {
    let rows = budgets.iter().map(|budget| {
        vec![
            budget.kind.to_owned(),
            if budget.caller.is_zero() { "-".to_owned() } else { budget.caller.to_string() },
            budget.balance.to_string(),
            budget.reserved.plain(),
            budget.closes_at.map_or("-".to_owned(), date),
        ]
    });
    table(&["BUDGET", "CALLER", "BALANCE", "RESERVED", "NOTICE ENDS"], rows)
}

pub(super) fn agreement(result: &CallResult) -> String {
    format!(
        "{} of {} nodes agree; {}",
        result.paid.len(),
        result.paid.len() + result.unpaid.len(),
        result.price
    )
}

/// Text as it is, and other bytes in hexadecimal digits.
pub(super) fn printable(output: &Bytes) -> String {
    let text = std::str::from_utf8(output)
        .ok()
        .filter(|text| !text.contains(|c: char| c.is_control() && !"\n\t".contains(c)));
    text.map_or_else(|| output.to_string(), |text| text.trim_end_matches('\n').to_owned())
}

pub(super) fn trial(trial: &Trial) -> Report {
    let rows = trial.runs.iter().enumerate().map(|(number, run)| {
        let output = run
            .output
            .as_ref()
            .map_or_else(|| format!("error: {}", run.error.as_deref().unwrap_or_default()), printable);
        let output = output.replace(char::is_control, " ").chars().take(SHOWN_OUTPUT).collect();
        vec![
            (number + 1).to_string(),
            format!("{:.0}", run.milliseconds),
            run.units.to_string(),
            run.requests.to_string(),
            output,
        ]
    });
    let (runs, has_result) = (trial.runs.len(), trial.agreeing >= trial.quorum);
    let verdict = match (&trial.difference, has_result) {
        (None, _) => format!("all {runs} runs agree"),
        (Some(difference), true) => {
            format!("{} of {runs} runs agree, which is enough; {difference}", trial.agreeing)
        }
        (Some(difference), false) => {
            format!("it is not deterministic, so its nodes would disagree: {difference}")
        }
    };
    let is_ok = has_result && trial.runs.iter().filter(|run| run.error.is_none()).count() >= trial.quorum;
    let text = format!("{}\n{verdict}", table(&["RUN", "MS", "UNITS", "REQUESTS", "OUTPUT"], rows));
    Report { status: if is_ok { 0 } else { ErrorKind::Workload as u8 }, ..Report::new(trial, text) }
}

fn date(seconds: u64) -> String {
    format_timestamp(seconds.saturating_mul(1_000))
}
