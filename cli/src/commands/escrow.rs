//! Escrow accounts: `deposit`, `withdraw`, `wallets`, `transfer` (SP-17).

use iono_client::Result;
use iono_client::funds::{DepositTarget, EscrowWallet, Withdrawn};
use iono_client::spending_keys::{KeptFunds, WithdrawnAll};
use serde::Serialize;

use crate::args::money::{Deposit, Transfer, Withdraw};
use crate::context::Context;
use crate::output::{Report, table};

/// The JSON of `iono withdraw all`, which can take money from several escrow accounts. The fields of the first
/// withdrawal stand at the top level, as for a single withdrawal.
#[derive(Serialize)]
struct Withdrawals<'a> {
    #[serde(flatten)]
    first: Option<&'a Withdrawn>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    further: Vec<&'a Withdrawn>,
    /// The free money that stays with spending keys, because they still need it.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    kept: Vec<KeptFunds>,
}

#[derive(Serialize)]
struct ListedWallet {
    #[serde(flatten)]
    wallet: EscrowWallet,
    /// The name of the spending key that owns the escrow account.
    #[serde(skip_serializing_if = "Option::is_none")]
    spending_key: Option<String>,
}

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
    let client = context.client().await?;
    if args.amount != "all" || args.wallet.is_some() {
        let done = client.withdraw(&args.amount, args.token.as_deref(), args.wallet, args.to).await?;
        return Ok(Report::new(&done, describe_withdrawal(&done)));
    }
    let WithdrawnAll { withdrawals, kept, .. } = client.withdraw_all(args.token.as_deref(), args.to).await?;
    for funds in &kept {
        context.output.note(&funds.advice());
    }
    let lines: Vec<String> = withdrawals.iter().map(describe_withdrawal).collect();
    let further = withdrawals.iter().skip(1).collect();
    Ok(Report::new(&Withdrawals { first: withdrawals.first(), further, kept }, lines.join("\n")))
}

fn describe_withdrawal(done: &Withdrawn) -> String {
    format!(
        "withdrew {} to {}; escrow account {} has {} free",
        done.withdrawn, done.to, done.wallet, done.free
    )
}

pub(crate) async fn wallets(context: &Context) -> Result<Report> {
    let owner = context.address().await?;
    let client = context.client().await?;
    let mut wallets = Vec::new();
    for wallet in client.wallets().await? {
        let key = if wallet.owner == owner { None } else { client.spending_key_of(wallet.wallet).await? };
        wallets.push(ListedWallet { wallet, spending_key: key.map(|key| key.name().to_owned()) });
    }
    let rows = wallets.iter().flat_map(|ListedWallet { wallet, spending_key }| {
        let key = spending_key.as_ref().map(|name| format!(" (key {name})")).unwrap_or_default();
        wallet.balances.iter().map(move |held| {
            vec![
                format!("{}{key}", wallet.wallet),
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
