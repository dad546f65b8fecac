//! Escrow accounts: `deposit`, `withdraw`, `wallets`, `transfer` (SP-17).

use iono_client::Result;
use iono_client::funds::DepositTarget;

use crate::args::money::{Deposit, Transfer, Withdraw};
use crate::context::Context;
use crate::output::{Report, table};

pub(crate) async fn deposit(context: &Context, args: &Deposit) -> Result<Report> {
    let target = if args.new_wallet {
        DepositTarget::New
    } else {
        args.wallet.map_or(DepositTarget::Default, DepositTarget::Wallet)
    };
    let done = context.client().await?.deposit(&args.amount, args.token.as_deref(), target).await?;
    let text = format!("deposited {}; escrow account {} has {} free", done.deposited, done.wallet, done.free);
    Ok(Report::new(&done, text))
}

pub(crate) async fn withdraw(context: &Context, args: &Withdraw) -> Result<Report> {
    let done =
        context.client().await?.withdraw(&args.amount, args.token.as_deref(), args.wallet, args.to).await?;
    let text = format!(
        "withdrew {} to {}; escrow account {} has {} free",
        done.withdrawn, done.to, done.wallet, done.free
    );
    Ok(Report::new(&done, text))
}

pub(crate) async fn wallets(context: &Context) -> Result<Report> {
    let owner = context.address().await?;
    let wallets = context.client().await?.wallets().await?;
    let rows = wallets.iter().flat_map(|wallet| {
        wallet.balances.iter().map(|held| {
            vec![
                wallet.wallet.to_string(),
                held.token.clone(),
                held.free.plain(),
                held.reserved.plain(),
                held.locked.plain(),
            ]
        })
    });
    if wallets.is_empty() {
        context.output.note(&format!("{owner} has no escrow account; `iono deposit AMOUNT` opens one"));
        return Ok(Report::new(&wallets, ""));
    }
    Ok(Report::new(&wallets, table(&["ESCROW ACCOUNT", "TOKEN", "FREE", "RESERVED", "LOCKED"], rows)))
}

pub(crate) async fn transfer(context: &Context, args: &Transfer) -> Result<Report> {
    let done = context.client().await?.transfer_wallet(args.wallet, args.to).await?;
    if context.config.wallet == Some(args.wallet) {
        context
            .output
            .warn(&format!("config.toml still names escrow account {} as the default", args.wallet));
    }
    Ok(Report::new(&done, format!("escrow account {} belongs to {} now", args.wallet, args.to)))
}
