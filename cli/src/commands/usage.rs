//! `iono usage`: funds and channels of billing by use.

use alloy::primitives::B256;
use iono_client::Result;
use iono_client::time::format_timestamp;
use iono_usage::{FundSummary, UsageBook};
use serde_json::json;

use crate::args::usage::Usage;
use crate::context::Context;
use crate::output::{Report, table};

pub(crate) async fn run(context: &Context, command: Usage) -> Result<Report> {
    let book = UsageBook::of(context.client().await?)?;
    match command {
        Usage::List { fund: None } => funds(context, &book).await,
        Usage::List { fund: Some(fund) } => Ok(channels(&book.summary(book.find(&fund).await?).await?)),
        Usage::TopUp { fund, amount } => {
            let fund = book.find(&fund).await?;
            let transactions = book.top_up(fund, &amount).await?;
            let text = format!("added {amount} to fund {}", short(fund));
            Ok(Report::new(&json!({"fund": fund, "deposited": amount, "transactions": transactions}), text))
        }
        Usage::Close { fund } => {
            let closed = book.close(book.find(&fund).await?).await?;
            let rest = closed.repeat_at.map_or("the fund is empty".to_owned(), |time| {
                format!("channels hold {} until {}: run this again then", closed.reserved, date(time))
            });
            Ok(Report::new(&closed, format!("withdrew {}; {rest}", closed.withdrawn)))
        }
    }
}

async fn funds(context: &Context, book: &UsageBook) -> Result<Report> {
    let (owner, mut funds) = (context.address().await?, Vec::new());
    for fund in book.funds_of(owner).await? {
        funds.push(book.summary(fund).await?);
    }
    if funds.is_empty() {
        context.output.note(&format!("{owner} has no fund"));
        return Ok(Report::new(&funds, ""));
    }
    let rows = funds.iter().map(|fund| {
        vec![
            short(fund.fund),
            fund.token.clone(),
            fund.free.plain(),
            fund.reserved.plain(),
            fund.paid.plain(),
            fund.channels.len().to_string(),
            fund.manager
                .map_or("-".to_owned(), |manager| format!("{manager}, {} a day", fund.daily_limit.plain())),
        ]
    });
    Ok(Report::new(
        &funds,
        table(&["FUND", "TOKEN", "FREE", "RESERVED", "PAID", "CHANNELS", "MANAGER"], rows),
    ))
}

fn channels(fund: &FundSummary) -> Report {
    let rows = fund.channels.iter().map(|channel| {
        vec![
            short(channel.channel),
            channel.payee.to_string(),
            channel.limit.to_string(),
            channel.paid.plain(),
            channel.traffic.plain(),
            channel.closes_at.map_or("-".to_owned(), date),
        ]
    });
    Report::new(fund, table(&["CHANNEL", "PAYEE", "LIMIT", "PAID", "FOR TRAFFIC", "NOTICE ENDS"], rows))
}

fn short(id: B256) -> String {
    alloy::hex::encode(&id[..4])
}

fn date(seconds: u64) -> String {
    format_timestamp(seconds.saturating_mul(1_000))
}
