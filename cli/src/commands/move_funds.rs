//! `iono move`: moves the free money of an escrow account to the successor, which is the market that follows this one.

use std::path::Path;

use alloy::primitives::Address;
use iono_client::Result;
use iono_client::succession::MovedFunds;
use serde::Serialize;

use crate::args::money::Move;
use crate::context::Context;
use crate::output::Report;

#[derive(Serialize)]
struct Moved<'a> {
    successor: Address,
    address_book: &'a Path,
    #[serde(flatten)]
    funds: &'a MovedFunds,
}

pub(super) async fn run(context: &Context, args: &Move) -> Result<Report> {
    let client = context.client().await?;
    let successor = client.chain().open_succession().await?.deployer;
    let book = iono_launch::read_book(context.rpc(), successor).await?;
    let next = context.client_of_market(context.rpc(), book).await?;
    let funds = client.move_funds(&next, args.wallet).await?;
    let address_book = context.home.address_book(&next.chain().book);
    if !context.global.dry_run {
        iono_launch::write_book(&address_book, &next.chain().book)?;
    }
    context.output.note(
        "leases, services, vaults and functions stay in this market, and `iono watch` sees only one market at a time",
    );
    context.output.note(&format!(
        "`--address-book {}` uses the next one; `iono init` with that option makes it the default",
        address_book.display()
    ));
    Ok(Report::new(&Moved { successor, address_book: &address_book, funds: &funds }, describe(&funds)))
}

fn describe(funds: &MovedFunds) -> String {
    let mut lines = Vec::new();
    for balance in &funds.moved {
        lines.push(format!(
            "moved {} to escrow account {} of the next market",
            balance.amount, balance.wallet
        ));
    }
    for token in &funds.not_taken {
        lines.push(format!(
            "the next market takes no {token}: `iono withdraw all --token {token}` pays it out"
        ));
    }
    if lines.is_empty() { "no free money is left to move".to_owned() } else { lines.join("\n") }
}
