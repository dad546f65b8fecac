//! `iono admin successor`: names the market that follows this one. After a period of notice, that market gets the
//! authority over SPON, and users can move to it.

use iono_admin::successor;
use iono_client::Result;
use iono_client::succession::{Succession, SuccessionStatus};
use iono_client::time::format_timestamp;
use iono_client::tx::StepReceipt;
use serde::Serialize;

use crate::args::admin::Successor;
use crate::context::Context;
use crate::output::{Report, format_pairs};

#[derive(Serialize)]
struct Shown {
    successor: Option<Succession>,
    transactions: Vec<StepReceipt>,
}

pub(super) async fn run(context: &Context, args: Successor) -> Result<Report> {
    let client = context.client().await?;
    let transactions = match args {
        Successor::Show => Vec::new(),
        Successor::Deploy => successor::deploy(client).await?,
        Successor::Name { deployer } => {
            // A market is identified by the account from which its contracts' addresses derive. If it was launched in
            // stages, that account is its contract `Stages`, and not the key that the user names.
            let book = iono_launch::read_book(context.rpc(), deployer).await?;
            successor::name(client, book.deployer.unwrap_or(deployer)).await?
        }
        Successor::Withdraw => successor::withdraw(client).await?,
        Successor::HandOver => successor::hand_over(client).await?,
    };
    let successor = client.chain().succession().await?;
    let text = successor.map_or_else(|| "this market has no successor".to_owned(), describe);
    Ok(Report::new(&Shown { successor, transactions }, text))
}

fn describe(succession: Succession) -> String {
    let status = match succession.status {
        SuccessionStatus::Announced => {
            "verified; after the notice, anybody runs `iono admin successor hand-over`"
        }
        SuccessionStatus::Open => "verified; it has the authority over SPON, and users can move",
        _ => return succession.to_string(),
    };
    format_pairs(&[
        ("successor", succession.deployer.to_string()),
        ("notice ends", format_timestamp(succession.from.saturating_mul(1_000))),
        ("status", status.to_owned()),
    ])
}
