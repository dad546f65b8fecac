//! `iono spending-key`: keys with which others rent within a daily limit.
//!
//! A spending key is a contract with an escrow account of its own. Its signer is the account that rents through it, and
//! needs money for gas. With `--unsigned-for`, the owner's transactions are written to a file instead.

mod request;
mod revoke;
mod signer;
mod unsigned;
mod view;

use iono_client::spending_keys::{SpendingKey, check_key_name};
use iono_client::spon::Spon;
use iono_client::{Client, Error, ErrorKind, Result};
use serde::Serialize;

use self::request::{Change, NewKey, Payment};
use crate::args::spending_key::{self as args, Add, Deposit, Set};
use crate::context::Context;
use crate::output::Report;

/// The result of `collect`.
#[derive(Serialize)]
struct Collected {
    collected_spon: Spon,
}

pub(super) async fn run(context: &Context, command: args::SpendingKey) -> Result<Report> {
    let is_unsigned = context.global.unsigned_for.is_some();
    match command {
        args::SpendingKey::Add(args) if is_unsigned => unsigned::add(context, &args).await,
        args::SpendingKey::Set(args) if is_unsigned => unsigned::set(context, &args).await,
        args::SpendingKey::Deposit(args) if is_unsigned => unsigned::deposit(context, &args).await,
        args::SpendingKey::Revoke(args) if is_unsigned => unsigned::revoke(context, &args).await,
        args::SpendingKey::Show { name: Some(name) } if is_unsigned => unsigned::show(context, &name).await,
        args::SpendingKey::Add(args) => add(context, &args).await,
        args::SpendingKey::Ls => view::list(context).await,
        args::SpendingKey::Show { name } => show(context, name.as_deref()).await,
        args::SpendingKey::Set(args) => set(context, &args).await,
        args::SpendingKey::Deposit(args) => deposit(context, &args).await,
        args::SpendingKey::Collect { name } => collect(context, &name).await,
        args::SpendingKey::Revoke(args) => revoke::run(context, &args).await,
    }
}

async fn add(context: &Context, args: &Add) -> Result<Report> {
    let name = &args.name;
    check_key_name(name)?;
    let client = context.client().await?;
    let NewKey { token, limits, deposit, signer, gas } = NewKey::of(client, args).await?;

    let key = client.create_spending_key(name, &token, signer.address(), limits).await?;
    let file = signer.save(context, &key)?;
    let funded = pay(client, &key, &Payment { deposit, signer: signer.address(), gas }).await;
    funded.map_err(|error| error.hint(format!("the key exists; `iono spending-key show {name}` shows what it has, and `iono spending-key deposit` adds the rest")))?;
    signer::explain_use(context, &key, file.as_deref());
    view::report(context, &key, file).await
}

async fn show(context: &Context, name: Option<&str>) -> Result<Report> {
    let key = match name {
        Some(name) => find(context, name).await?,
        None => context.client().await?.chosen_spending_key().await?.ok_or_else(|| {
            Error::new(ErrorKind::Usage, "no spending key is in use")
                .hint("name one; `iono spending-key ls` lists yours")
        })?,
    };
    view::report(context, &key, None).await
}

async fn set(context: &Context, args: &Set) -> Result<Report> {
    let client = context.client().await?;
    let key = find(context, &args.name).await?;
    let change = Change::of(client, &key, args).await?;
    if let Some(limits) = change.limits {
        key.set_limits(limits).await?;
    }
    let file = match change.signer {
        Some(signer) => signer.replace_former(context, &key).await?,
        None => None,
    };
    view::report(context, &key, file).await
}

async fn deposit(context: &Context, args: &Deposit) -> Result<Report> {
    let key = find(context, &args.name).await?;
    let client = context.client().await?;
    pay(client, &key, &Payment::of(client, &key, args).await?).await?;
    view::report(context, &key, None).await
}

async fn collect(context: &Context, name: &str) -> Result<Report> {
    let collected_spon = Spon::from(find(context, name).await?.collect_compensation().await?);
    let text = format!("collected {collected_spon} SPON from spending key {name}");
    Ok(Report::new(&Collected { collected_spon }, text))
}

/// The spending key of this name that the account owns, or else the key in use, whose signer the account is.
async fn find(context: &Context, name: &str) -> Result<SpendingKey> {
    let client = context.client().await?;
    if let Some(key) = client.spending_key_named(name).await? {
        return Ok(key);
    }
    if let Some(key) = client.chosen_spending_key().await?.filter(|key| key.name() == name) {
        return Ok(key);
    }
    client.require_spending_keys().await?;
    Err(Error::new(ErrorKind::NotFound, format!("you have no spending key named {name}"))
        .hint("`iono spending-key ls` lists yours"))
}

/// Deposits into the key's escrow account, and then sends its signer the money for gas.
async fn pay(client: &Client, key: &SpendingKey, payment: &Payment) -> Result<()> {
    if payment.deposit.is_zero() {
        return client.send_gas_money(payment.signer, &payment.gas).await;
    }
    key.deposit(payment.deposit).await?;
    let sent = client.send_gas_money(payment.signer, &payment.gas).await;
    sent.map_err(|error| {
        error.hint("the deposit is made: repeat the command without its amount, or you pay it twice")
    })
}
