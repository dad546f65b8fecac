//! `iono slark status`: operators of Slark nodes, and how often they agreed with the majority (SP-42).
//!
//! A seat is one vote about one provider in one slot, which is the 24th part of an era. Seats are drawn among the
//! operators. An operator's weight comes from the licenses that it uses.

use iono_client::Result;
use iono_client::licenses::format_ranges;
use iono_client::measurements::ResponseTime;
use iono_client::time::format_span;
use iono_operators::challenges::RECENT_ERAS;
use iono_operators::slark::{self, EraSeats, OperatorSummary};
use iono_rewards::LICENSE_RESPONSE_MS;

use crate::commands::text::or_none;
use crate::context::Context;
use crate::output::{Report, format_pairs, format_percent, table};

/// A cell without a value.
const UNKNOWN: &str = "–";

pub(super) async fn operators(context: &Context) -> Result<Report> {
    let all = Box::pin(slark::operators(context.client().await?)).await?;
    if all.operators.is_empty() {
        context.output.note("nobody runs a Slark node: providers are not challenged");
        return Ok(Report::new(&all, ""));
    }
    let this_era = format!("ERA {}", all.era);
    let next_era = format!("ERA {}", all.era + 1);
    let head = ["ID", "LICENSES", &this_era, &next_era, "SEATS", "AGREED", "RESPONSE", "ENDPOINT"];
    let operators = table(&head, all.operators.iter().map(operator_row));
    Ok(Report::new(&all, format!("weights by era, and seats of the last {RECENT_ERAS} eras\n{operators}")))
}

fn operator_row(operator: &OperatorSummary) -> Vec<String> {
    vec![
        operator.operator.to_string(),
        operator.licenses.to_string(),
        operator.weight.to_string(),
        operator.weight_next.to_string(),
        operator.seats.to_string(),
        format_agreement(operator.agreeing, operator.seats),
        operator.response.map_or_else(|| UNKNOWN.to_owned(), |time| format_response(time.millis)),
        if operator.ejected { "ejected".to_owned() } else { operator.endpoint.clone() },
    ]
}

pub(super) async fn operator(context: &Context, number: u32) -> Result<Report> {
    let status = Box::pin(slark::status(context.client().await?, number)).await?;
    let secrets = match status.secrets_from_era {
        Some(era) => format!("committed from era {era} on"),
        None => "none: the node, or its owner by `iono slark anchor`, has to commit to some".to_owned(),
    };
    let mut text = format_pairs(&[
        ("operator", number.to_string()),
        ("owner", status.owner.to_string()),
        ("key hash", status.key_hash.to_string()),
        ("endpoint", or_none(&status.endpoint)),
        ("state", status.state.clone()),
        ("weight", format!("{} in era {}, {} in the next", status.weight, status.era, status.weight_next)),
        ("licenses", or_none(&format_ranges(&status.licenses))),
        ("offered", or_none(&format_ranges(&status.offered))),
        ("secrets", secrets),
        ("response", status.response.map_or_else(|| "not measured yet".to_owned(), describe_response)),
    ]);
    if !status.eras.is_empty() {
        text += "\n\n";
        text += &table(&["ERA", "SLOTS", "SEATS", "AGREED"], status.eras.iter().map(era_row));
    }
    Ok(Report::new(&status, text))
}

fn era_row(era: &EraSeats) -> Vec<String> {
    vec![
        era.era.to_string(),
        era.slots.to_string(),
        era.seats.to_string(),
        format_agreement(era.agreeing, era.seats),
    ]
}

fn format_agreement(agreeing: u64, seats: u64) -> String {
    if seats == 0 { UNKNOWN.to_owned() } else { format_percent(agreeing.into(), seats.into()) }
}

fn describe_response(response: ResponseTime) -> String {
    // The bounds are those of the license tiers 1 to 6, each stricter than the one before.
    let best_tier = LICENSE_RESPONSE_MS.iter().take_while(|bound| response.millis < **bound).count();
    let verdict = match best_tier {
        0 => "too slow for any tier".to_owned(),
        tier => format!("fast enough for tier {tier}"),
    };
    format!("{}, {} ago: {verdict}", format_response(response.millis), format_span(response.age_seconds))
}

fn format_response(millis: u16) -> String {
    if millis == u16::MAX { "no answer".to_owned() } else { format!("{millis} ms") }
}
