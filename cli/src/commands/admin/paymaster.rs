//! `iono admin paymaster`: who pays the gas of keys without ether.
//!
//! A paymaster is a contract of ERC-4337 that pays for users' transactions. A token paymaster charges them in a token.
//! A sponsor pays from its owner's deposit, up to daily caps. Users learn of either from the address book.

use iono_bindings::account_abstraction::Paymaster;
use iono_client::Result;
use iono_client::time::format_timestamp;
use iono_launch::paymaster::{self, SponsorTerms};
use serde_json::json;

use crate::args::admin::{Paymaster as Args, Sponsor};
use crate::context::Context;
use crate::output::Report;

pub(super) async fn run(context: &Context, args: Args) -> Result<Report> {
    match args {
        Args::Sponsor(args) => open(context, &args).await,
        Args::Token { bundlers, address } => {
            let entry = paymaster::token_paymaster(&context.chain().await?, address, &bundlers.urls).await?;
            write_book(context, Some(&entry))?;
            let text = format!(
                "the paymaster at {} takes its token for the gas of keys without ether",
                entry.address
            );
            Ok(Report::new(&json!({ "paymaster": entry }), text))
        }
        Args::Close => close(context).await,
    }
}

async fn open(context: &Context, args: &Sponsor) -> Result<Report> {
    let terms = SponsorTerms {
        account_cap: args.account_cap,
        total_cap: args.daily_cap,
        deposit: args.deposit,
        stake: args.stake,
    };
    let opened = paymaster::open_sponsor(context.client().await?, &terms, &args.bundlers.urls).await?;
    write_book(context, Some(&opened.paymaster))?;
    let text = format!("the sponsor at {} pays the gas of keys without ether", opened.paymaster.address);
    Ok(Report::new(&opened, text))
}

async fn close(context: &Context) -> Result<Report> {
    let client = context.client().await?;
    let closed = paymaster::close_sponsor(client).await?;
    if client.chain().book.paymaster.as_ref().is_some_and(|named| named.address == closed.address) {
        write_book(context, None)?;
    }
    let stake = match closed.stake_free_at {
        Some(time) => format!("run this again after {} for its stake", format_timestamp(time * 1_000)),
        None => "you have all its ether back".to_owned(),
    };
    Ok(Report::new(&closed, format!("the sponsor at {} is closed; {stake}", closed.address)))
}

/// Names a paymaster in the address book's file, or removes the one that is named if `entry` is `None`.
fn write_book(context: &Context, entry: Option<&Paymaster>) -> Result<()> {
    if context.global.dry_run {
        context.output.note("dry run: the address book was not written");
    } else if let Some(file) = context.address_book() {
        paymaster::write_to_book(file, entry)?;
        context.output.note(&format!("wrote {}; `iono admin publish` passes it on to users", file.display()));
    }
    Ok(())
}
