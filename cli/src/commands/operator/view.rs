//! `iono operator list` and `status`: the current set, and details of one operator.

use alloy::primitives::{Address, B256};
use iono_client::spon::Spon;
use iono_client::{Amount, Result};
use iono_operators::matching::{self, Performance, Status};
use serde::Serialize;

use crate::commands::text::or_none;
use crate::context::Context;
use crate::output::{Report, format_pairs, format_percent, table};

pub(super) async fn list(context: &Context) -> Result<Report> {
    let members = matching::members(context.client().await?).await?;
    if members.operators.is_empty() {
        context.output.note("nobody is in the set: orders are resolved one by one");
        return Ok(Report::new(&members, ""));
    }
    let rows = members.operators.iter().map(|member| {
        vec![
            member.operator.to_string(),
            member.weight.exact(),
            format_percent(member.weight.0, members.weight.0),
            member.weight_next.exact(),
            format_percent(member.weight_next.0, members.weight_next.0),
            if member.ejected { "ejected".to_owned() } else { member.endpoint.clone() },
        ]
    });
    let this_era = format!("ERA {}", members.era);
    let next_era = format!("ERA {}", members.era + 1);
    let head = ["ID", &this_era, "SHARE", &next_era, "SHARE", "ENDPOINT"];
    Ok(Report::new(&members, format!("SPON in the sets of this era and the next\n{}", table(&head, rows))))
}

pub(super) async fn status(context: &Context, asked: Option<u32>) -> Result<Report> {
    let client = context.client().await?;
    let operator = match asked {
        Some(operator) => operator,
        None => matching::only_operator_of(client.chain(), context.address().await?).await?,
    };
    let status = matching::status(client, operator).await?;
    Ok(Report::new(&StatusDocument::new(&status), describe(&status)))
}

fn describe(status: &Status) -> String {
    let weight = Spon(status.weights.now).exact();
    let weight_next = Spon(status.weights.next).exact();
    let mut pairs = vec![
        ("operator", status.operator.to_string()),
        ("owner", status.owner.to_string()),
        ("key hash", status.key_hash.to_string()),
        ("endpoint", or_none(&status.endpoint)),
        ("state", status.state.clone()),
        ("stake", format!("{} SPON", status.stake.exact())),
        ("weight", format!("{weight} SPON in era {}, {weight_next} SPON in the next", status.era)),
    ];
    for request in &status.unbonding {
        let tokens = request.tokens.exact();
        let when = request.describe_wait(status.now);
        pairs.push(("unbonding", format!("request {}: {tokens} SPON withdrawable {when}", request.request)));
    }
    let facts = format_pairs(&pairs);
    if status.eras.is_empty() {
        return facts;
    }
    let eras = table(&["ERA", "MATCHED", "MISSED", "UNCLAIMED"], status.eras.iter().map(era_row));
    format!("{facts}\n\n{eras}")
}

fn era_row(done: &Performance) -> Vec<String> {
    vec![done.era.to_string(), done.matched.to_string(), done.missed.to_string(), done.unclaimed.to_string()]
}

#[derive(Serialize)]
struct StatusDocument<'a> {
    operator: u32,
    owner: Address,
    key_hash: B256,
    endpoint: &'a str,
    state: &'a str,
    ejected: bool,
    era: u32,
    stake: Spon,
    weight: Spon,
    weight_next: Spon,
    unbonding: Vec<Unbonding>,
    eras: Vec<Era<'a>>,
}

#[derive(Serialize)]
struct Unbonding {
    request: u64,
    tokens: Spon,
    until: u64,
}

#[derive(Serialize)]
struct Era<'a> {
    era: u32,
    token: &'a str,
    matched: u64,
    missed: u64,
    unclaimed: &'a Amount,
}

impl<'a> StatusDocument<'a> {
    fn new(status: &'a Status) -> Self {
        let unbonding = status.unbonding.iter().map(|request| Unbonding {
            request: request.request,
            tokens: request.tokens,
            until: request.until,
        });
        let eras = status.eras.iter().map(|done| Era {
            era: done.era,
            token: &done.token.symbol,
            matched: done.matched,
            missed: done.missed,
            unclaimed: &done.unclaimed,
        });
        Self {
            operator: status.operator,
            owner: status.owner,
            key_hash: status.key_hash,
            endpoint: &status.endpoint,
            state: &status.state,
            ejected: status.ejected,
            era: status.era,
            stake: status.stake,
            weight: Spon(status.weights.now),
            weight_next: Spon(status.weights.next),
            unbonding: unbonding.collect(),
            eras: eras.collect(),
        }
    }
}
