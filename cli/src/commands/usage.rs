//! `iono usage`: funds and channels of billing by use.
//!
//! A fund is money that is set aside for one vault or one VPN pass. A channel reserves a part of it for one payee. The
//! fund's manager, such as a vault's indexer, may open channels up to a daily limit.

use iono_client::Result;
use iono_usage::{FundSummary, UsageBook};
use serde_json::json;

use super::priced::{Priced, line_with_gas};
use super::text::{date, or_dash, short_id};
use crate::args::usage::Usage;
use crate::context::Context;
use crate::output::{Report, table};

pub(crate) async fn run(context: &Context, command: Usage) -> Result<Report> {
    let book = UsageBook::of(context.client().await?)?;
    match command {
        Usage::List { fund: None } => funds(context, &book).await,
        Usage::List { fund: Some(fund) } => {
            let fund = book.find(&fund).await?;
            Ok(channels(&book.summary(fund).await?))
        }
        Usage::TopUp { fund, amount } => {
            let fund = book.find(&fund).await?;
            let transactions = book.top_up(fund, &amount).await?;
            #[cfg(feature = "storage")]
            super::storage::money::after_top_up(context, fund).await;
            let whole_price = book.paid_price(fund, &amount, &transactions).await;
            let total = line_with_gas(whole_price.as_ref(), "the top-up");
            let text = format!("added {amount} to fund {}{total}", short_id(fund));
            let result = json!({"fund": fund, "deposited": amount, "transactions": transactions});
            Ok(Report::new(&Priced { result, whole_price }, text))
        }
        Usage::Close { fund } => {
            let fund = book.find(&fund).await?;
            let closed = book.close(fund).await?;
            let rest = match closed.repeat_at {
                Some(time) => {
                    format!("channels hold {} until {}: run this again then", closed.reserved, date(time))
                }
                None => "the fund is empty".to_owned(),
            };
            let mut text = format!("withdrew {}; {rest}", closed.withdrawn);
            // What comes back is no cost, so the total has only gas.
            let whole_price = book.paid_price(fund, "0", &closed.transactions).await;
            if let Some(price) = &whole_price {
                text += &format!("\nclosing took {} for gas", price.gas_dollars);
            }
            let report = Report::new(&Priced { result: closed, whole_price }, text);
            #[cfg(feature = "storage")]
            let report = super::storage::money::after_close(context, fund, report).await;
            Ok(report)
        }
    }
}

async fn funds(context: &Context, book: &UsageBook) -> Result<Report> {
    let owner = context.address().await?;
    let mut funds = Vec::new();
    for fund in book.funds_of(owner).await? {
        funds.push(book.summary(fund).await?);
    }
    if funds.is_empty() {
        context.output.note(&format!("{owner} has no fund"));
        return Ok(Report::new(&funds, ""));
    }
    let rows = funds.iter().map(|fund| {
        vec![
            short_id(fund.fund),
            fund.token.clone(),
            fund.free.plain(),
            fund.reserved.plain(),
            fund.paid.plain(),
            fund.channels.len().to_string(),
            or_dash(fund.manager.map(|manager| format!("{manager}, {} a day", fund.daily_limit.plain()))),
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
            short_id(channel.channel),
            channel.payee.to_string(),
            channel.limit.to_string(),
            channel.paid.plain(),
            channel.traffic.plain(),
            or_dash(channel.closes_at.map(date)),
        ]
    });
    Report::new(fund, table(&["CHANNEL", "PAYEE", "LIMIT", "PAID", "FOR TRAFFIC", "NOTICE ENDS"], rows))
}
