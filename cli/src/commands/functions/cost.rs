//! `iono fn cost`: what a function would cost in this market, or with `--paper` by the Stratosphere whitepaper's table.

use iono_client::Result;
use iono_functions::cost::PaperCost;
use iono_functions::{Functions, Project};

use crate::args::functions::Cost;
use crate::context::Context;
use crate::output::{Report, format_pairs};

/// Nodes in the whitepaper's estimate, unless the user names a number.
const PAPER_NODES: usize = 10;

pub(super) fn of_paper(args: &Cost) -> Report {
    let cost = PaperCost::of(args.nodes.unwrap_or(PAPER_NODES));
    let pairs = [
        ("storage", format!("${:.2} a GB-month", cost.storage)),
        ("database", format!("${:.2} a GB-month", cost.database)),
        ("call", format!("${:.6}", cost.call)),
    ];
    Report::new(&cost, format_pairs(&pairs))
}

pub(super) async fn of_project(context: &Context, project: &Project, args: &Cost) -> Result<Report> {
    let token = args.token.as_deref().or(context.config.token.as_deref());
    let call_millis = args.time.as_millis().try_into().unwrap_or(u32::MAX);
    let functions = Functions::of(context.client().await?)?;
    let estimate = functions.cost_with_gas(project, token, call_millis, args.requests).await?;
    let cost = &estimate.cost;
    let rent = match cost.rent_a_month {
        Some(dollars) => format!("${dollars:.2} a month"),
        None => "no provider lists a price".to_owned(),
    };
    let pairs = [
        ("rent", format!("{rent} for {} nodes", cost.nodes)),
        ("new leases", format!("${:.2} once, as a part of the first rent", estimate.provider_gas_dollars)),
        ("each version", cost.joining.to_string()),
        ("first month", format!("at most {}, without calls", estimate.whole_price)),
        ("call over HTTP", cost.call.to_string()),
        ("call on chain", format!("that, {} for the report's gas, and the callback's gas", cost.gas)),
        ("its reserve", cost.reserve.to_string()),
    ];
    Ok(Report::new(&estimate, format_pairs(&pairs)))
}
