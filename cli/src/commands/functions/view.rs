//! Functions, their calls and their costs as text, for `iono fn show`, `try`, `call` and `budget`.
//!
//! A function is code that several providers run, each as one node in a lease. Its `FunctionLife` has the rent of these
//! leases and how long they are paid for, and its `Backlog` has the calls that it has not answered. A trial runs the
//! code on this machine, once for each node, to see whether the nodes would agree.

use alloy::primitives::{Address, Bytes};
use iono_client::{ErrorKind, Result};
use iono_functions::backlog::Backlog;
use iono_functions::interface::Interface;
use iono_functions::local::{Run, TrialWithWrites};
use iono_functions::summary::{CallSummary, FunctionReputation, FunctionSummary, NodeSummary};
use iono_functions::{BudgetSummary, CallResult, Function, FunctionLife, Functions, RenewingNodes};
use iono_health::Finding;
use serde::Serialize;

use crate::commands::text::{date, or_dash, or_none};
use crate::context::Context;
use crate::output::{Report, format_pairs, table};

/// Largest number of calls in the text of `show`.
const SHOWN_CALLS: usize = 10;
/// Largest number of characters of an output in a table.
const SHOWN_OUTPUT_CHARS: usize = 70;

pub(super) async fn list(context: &Context) -> Result<Report> {
    let functions = Functions::of(context.client().await?)?.own().await?;
    let mut rows = Vec::new();
    for function in &functions {
        let life = function.life().await?;
        warn_of_end(context, &life);
        rows.push(function.row_with(&life));
    }
    if rows.is_empty() {
        context.output.note("you have no function; `iono fn new NAME` begins one");
        return Ok(Report::new(&rows, ""));
    }
    let cells = rows.iter().map(|row| {
        vec![row.name.clone(), row.state.to_owned(), row.requests.to_string(), row.id.to_string()]
    });
    Ok(Report::new(&rows, table(&["NAME", "STATE", "REQUESTS", "ID"], cells)))
}

/// Warns the owner of a function that is about to stop, so that an owner who only calls it learns that too.
pub(super) async fn warn_owner(context: &Context, function: &Function) -> Result<()> {
    if context.address().await? == function.info.owner {
        warn_of_end(context, &function.life().await?);
    }
    Ok(())
}

pub(super) fn warn_of_end(context: &Context, life: &FunctionLife) {
    if let Some(warning) = &life.warning {
        context.output.warn(warning);
    }
}

pub(super) fn rent(life: &FunctionLife) -> String {
    match life.paid_until {
        Some(end) => format!("{} a month, paid until {}", life.rent_a_month, date(end)),
        None => format!("{} a month", life.rent_a_month),
    }
}

pub(super) fn renewal(renewal: &RenewingNodes) -> String {
    let RenewingNodes { nodes, wallet, balance, funded_until, .. } = renewal;
    format!("{nodes} nodes renew; {balance} in escrow account {wallet} last until {}", date(*funded_until))
}

/// The document of `show` for one function.
#[derive(Serialize)]
struct Details<'a> {
    #[serde(flatten)]
    function: &'a FunctionSummary,
    #[serde(flatten)]
    life: &'a FunctionLife,
    #[serde(flatten)]
    backlog: &'a Backlog,
    interface: &'a Interface,
    /// The providers of those nodes that lose stake if they reveal a false answer.
    pledged_providers: &'a [u32],
    /// The address of the contract `FunctionBook`, at which contracts call the function.
    book: Address,
    findings: &'a [Finding],
}

pub(super) async fn show(context: &Context, function: &Function) -> Result<Report> {
    let summary = function.summary().await?;
    let life = function.life().await?;
    let findings = function.findings_from(&summary, &life).await?;
    findings.iter().for_each(|finding| context.output.warn(&finding.to_string()));
    let pledged_providers = function.pledged_providers(summary.version).await?;
    let backlog = function.backlog().await?;
    let interface = function.interface().await?;
    Ok(details(&Details {
        function: &summary,
        life: &life,
        backlog: &backlog,
        interface: &interface,
        pledged_providers: &pledged_providers,
        book: function.book_address(),
        findings: &findings,
    }))
}

fn details(document: &Details<'_>) -> Report {
    let Details { function, life, backlog, interface, pledged_providers, book, .. } = *document;
    let mut facts = vec![
        ("function", format!("{}, {}", function.row.name, function.row.state)),
        ("id", function.row.id.to_string()),
        ("book", book.to_string()),
        ("version", format!("{}, {}", function.number, function.version)),
        ("code", function.code.clone()),
        ("interface", describe_interface(interface)),
        ("hosts", or_none(&function.hosts.join(", "))),
        ("rent", rent(life)),
    ];
    facts.extend(life.renewal.as_ref().map(|nodes| ("renewal", renewal(nodes))));
    facts.extend([
        ("highest price", function.max_price.to_string()),
        ("paid on chain", function.spent.to_string()),
        ("owner's fees", function.fees.to_string()),
        ("pledged stake", format!("{} of {} nodes", pledged_providers.len(), function.nodes.len())),
        ("reputation", describe_reputation(&function.reputation)),
    ]);
    let node_head =
        ["PROVIDER", "LEASE", "STAKE", "SLASHES", "AGREED", "MINORITY", "ABSENT", "PAID UNTIL", "STATE"];
    let reputation_head = ["PROVIDER", "RECENT FUNCTIONS", "MINORITY", "UPTIME", "COMPLAINTS"];
    let mut paragraphs = vec![
        format_pairs(&facts),
        table(&node_head, function.nodes.iter().map(node_row)),
        table(&reputation_head, function.nodes.iter().map(reputation_row)),
    ];
    paragraphs.extend(super::backlog::paragraphs(backlog));
    if !function.calls.is_empty() {
        let rows = function.calls.iter().take(SHOWN_CALLS).map(call_row);
        paragraphs.push(table(&["CALL", "TIME", "BY", "STATUS", "PAID NODES", "PRICE"], rows));
    }
    if !function.budgets.is_empty() {
        paragraphs.push(budgets(&function.budgets));
    }
    Report::new(document, paragraphs.join("\n\n"))
}

fn describe_interface(interface: &Interface) -> String {
    let access = if interface.is_private { "private" } else { "public" };
    let output = match &interface.output {
        Some(types) => types.signature(),
        None => "any bytes".to_owned(),
    };
    format!("format {}, {access}, returns {output}", interface.format)
}

fn node_row(node: &NodeSummary) -> Vec<String> {
    vec![
        node.provider.to_string(),
        node.lease.to_string(),
        node.stake.to_string(),
        node.slashes.to_string(),
        node.agreed.to_string(),
        node.minority.to_string(),
        node.absent.to_string(),
        date(node.ends_at),
        node.state.clone(),
    ]
}

fn reputation_row(node: &NodeSummary) -> Vec<String> {
    let reputation = &node.reputation;
    // `minority` is the share of calls in which the node had another output or was late. A provider without an uptime
    // has had no calls, so that share means nothing.
    let minority = reputation.uptime.is_some().then_some(reputation.minority);
    vec![
        node.provider.to_string(),
        reputation.functions.to_string(),
        or_dash(minority.map(percent)),
        or_dash(reputation.uptime.map(percent)),
        reputation.marks.to_string(),
    ]
}

fn call_row(call: &CallSummary) -> Vec<String> {
    let mut status = format!("{:?}", call.status).to_lowercase();
    if call.callback_failed {
        status += ", callback failed";
    }
    let id = call.call.to_string();
    vec![
        format!("{id:.10}"),
        date(call.time),
        call.kind.to_owned(),
        status,
        call.paid.to_string(),
        call.price.plain(),
    ]
}

fn describe_reputation(reputation: &FunctionReputation) -> String {
    let mut facts = Vec::new();
    if let Some(activity) = &reputation.flag {
        facts.push(format!("FLAGGED for {activity}"));
    }
    if reputation.is_open_source {
        facts.push("open source".to_owned());
    }
    if reputation.bond.0 != 0 {
        facts.push(match reputation.unbonds_at {
            Some(time) => format!("a bond of {} SPON until {}", reputation.bond, date(time)),
            None => format!("a bond of {} SPON", reputation.bond),
        });
    }
    if let Some(uptime) = reputation.uptime {
        facts.push(format!("a result in {} of {} calls", percent(uptime), reputation.calls));
    }
    if let Some(stars) = reputation.rating {
        facts.push(format!("{stars:.1} stars by {} providers", reputation.ratings));
    }
    facts.push(match reputation.requests_a_minute {
        Some(0) => "no outbound requests".to_owned(),
        Some(rate) => format!("{rate} outbound requests a minute"),
        None => "as many outbound requests as providers allow".to_owned(),
    });
    facts.push(format!("created {}", date(reputation.created_at)));
    facts.join("; ")
}

fn percent(share: f64) -> String {
    format!("{:.1}%", share * 100.0)
}

pub(super) fn budgets(budgets: &[BudgetSummary]) -> String {
    let rows = budgets.iter().map(|budget| {
        vec![
            budget.kind.to_owned(),
            if budget.caller.is_zero() { "-".to_owned() } else { budget.caller.to_string() },
            budget.balance.to_string(),
            budget.reserved.plain(),
            or_dash(budget.closes_at.map(date)),
        ]
    });
    table(&["BUDGET", "CALLER", "BALANCE", "RESERVED", "NOTICE ENDS"], rows)
}

/// How many nodes agree on a call's result, and its price. The nodes that agree are those that the call pays.
pub(super) fn agreement(result: &CallResult) -> String {
    let agreeing = result.paid.len();
    let nodes = agreeing + result.unpaid.len();
    format!("{agreeing} of {nodes} nodes agree; {}", result.price)
}

/// Shows text as it is, and other bytes in hexadecimal digits.
pub(super) fn printable(output: &Bytes) -> String {
    let is_unprintable = |character: char| character.is_control() && !matches!(character, '\n' | '\t');
    match std::str::from_utf8(output) {
        Ok(text) if !text.contains(is_unprintable) => text.trim_end_matches('\n').to_owned(),
        _ => output.to_string(),
    }
}

/// Reports a local trial of a function. A trial succeeds if a quorum of its runs agree, and a quorum of them end
/// without an error.
pub(super) fn trial(context: &Context, tried: &TrialWithWrites) -> Report {
    let trial = &tried.trial;
    let runs = trial.runs.len();
    let has_quorum = trial.agreeing >= trial.quorum;
    let verdict = describe_agreement(tried, has_quorum);
    let rows = (0..runs).map(|index| run_row(index + 1, &trial.runs[index], tried.decoded[index].as_deref()));
    let mut text = format!("{}\n{verdict}", table(&["RUN", "MS", "UNITS", "REQUESTS", "OUTPUT"], rows));
    if let Some(warning) = &tried.warning {
        context.output.warn(warning);
    }

    // Each run repeats the function's writes to web APIs. A server that honours idempotency keys applies one write for
    // each different key.
    for writes in &tried.writes {
        let sent: usize = writes.by_run.iter().sum();
        text += &format!("\n{}: by their keys, {sent} writes count as {}", writes.target, writes.applied);
        if let Some(warning) = &writes.warning {
            context.output.warn(warning);
        }
    }

    let runs_without_error = trial.runs.iter().filter(|run| run.error.is_none()).count();
    let has_succeeded = has_quorum && runs_without_error >= trial.quorum;
    let status = if has_succeeded { 0 } else { ErrorKind::Workload as u8 };
    Report { status, ..Report::new(tried, text) }
}

/// Says whether the runs of a trial agree, and if not, how they differ.
fn describe_agreement(tried: &TrialWithWrites, has_quorum: bool) -> String {
    let trial = &tried.trial;
    let runs = trial.runs.len();
    match &trial.difference {
        None => match &trial.runs[0].error {
            Some(error) => format!("all {runs} runs fail: {}", error.replace(char::is_control, " ")),
            None => format!("all {runs} runs agree"),
        },
        Some(difference) if has_quorum => {
            format!("{} of {runs} runs agree, which is enough; {difference}", trial.agreeing)
        }
        Some(difference) => format!("it is not deterministic, so its nodes would disagree: {difference}"),
    }
}

/// One run of a trial. `decoded` is its output as the function's declared types, if it has any.
fn run_row(number: usize, run: &Run, decoded: Option<&str>) -> Vec<String> {
    let output = match &run.output {
        Some(output) => decoded.map_or_else(|| printable(output), str::to_owned),
        None => format!("error: {}", run.error.as_deref().unwrap_or_default()),
    };
    let one_line = output.replace(char::is_control, " ");
    vec![
        number.to_string(),
        format!("{:.0}", run.milliseconds),
        run.units.to_string(),
        run.requests.to_string(),
        one_line.chars().take(SHOWN_OUTPUT_CHARS).collect(),
    ]
}
