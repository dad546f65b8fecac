//! `iono admin deploy`: deploys what a market lacks, and writes its address book.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use alloy::primitives::utils::format_ether;
use alloy::primitives::{Address, U256};
use iono_client::{AddressBook, Client, Error, ErrorContext, ErrorKind, LocalAccount, Result};
use iono_identity::keystore;
use iono_launch::{Cost, Deployment, Options, Plan, book_before_deployment};
use serde::Serialize;

use crate::args::admin::Deploy;
use crate::context::Context;
use crate::keys;
use crate::output::{Report, format_pairs};

#[derive(Serialize)]
struct MarketDeployed<'a> {
    address_book: PathBuf,
    deployer: Address,
    dry_run: bool,
    book: &'a AddressBook,
    cost: Cost,
}

pub(super) async fn run(context: &Context, args: &Deploy) -> Result<Report> {
    let output = &context.output;
    let dry_run = context.global.dry_run;
    let plan = args.plan.as_deref().map(Plan::read).transpose()?;
    let out = book_file(context, args)?;
    let client = deployer_client(context, args.private_key_file.as_deref()).await?;
    let deployer = client.address().await?;

    let progress = output.progress();
    progress.wait("checking the chain and compiling the contracts (minutes at first)");
    let options = Options {
        plan: plan.as_ref(),
        is_devnet: args.dev,
        repository: args.repository.as_deref(),
        out: &out,
    };
    let deployment = Deployment::plan(&client, options).await?;
    drop(progress);
    for note in &deployment.notes {
        output.note(note);
    }
    let cost = deployment.cost;
    output.note(&describe_cost(cost));

    let book = if dry_run {
        output.note("dry run: nothing was sent and no address book was written");
        deployment.book().clone()
    } else {
        let book = deployment.send(|step| output.note(step)).await?;
        output
            .note(&format!("wrote {}; users join with `iono init --address-book {deployer}`", out.display()));
        book
    };
    for role in deployment.roles().iter() {
        output.note(role);
    }
    let result = MarketDeployed { address_book: out, deployer, dry_run, book: &book, cost };
    Ok(Report::new(&result, describe_book(&book, deployer)))
}

/// Where the address book is written.
fn book_file(context: &Context, args: &Deploy) -> Result<PathBuf> {
    let Some(file) = args.out.as_deref().or(context.address_book()) else {
        return Err(Error::new(ErrorKind::Usage, "say where the address book is written with --out FILE"));
    };
    std::path::absolute(file).or_fail(ErrorKind::Setup, "cannot find the address book's folder")
}

/// A client that signs as the deployer, for a market whose contracts may not exist yet.
async fn deployer_client(context: &Context, key_file: Option<&Path>) -> Result<Client> {
    let signer = match key_file {
        Some(path) => {
            let key = keystore::parse_key(&keys::read_secret(path, "the deployer's private key")?);
            key.or_fail(ErrorKind::Setup, format_args!("cannot use {}", path.display()))?
        }
        None => context.signer().await?,
    };
    let book = book_before_deployment(context.rpc(), signer.address()).await?;
    let account = LocalAccount::new(signer).max_tip_gwei(context.global.max_tip_gwei);
    let builder = Client::builder(context.rpc().to_vec(), book).account(Arc::new(account));
    builder.receipt_timeout(context.global.receipt_timeout).connect().await
}

fn describe_book(book: &AddressBook, deployer: Address) -> String {
    let mut pairs = vec![("chain", book.chain_id.to_string()), ("deployer", deployer.to_string())];
    for (name, address) in book.contracts() {
        pairs.push((name, address.to_string()));
    }
    let symbols: Vec<&str> = book.tokens.keys().map(String::as_str).collect();
    pairs.push(("tokens", symbols.join(", ")));
    format_pairs(&pairs)
}

fn describe_cost(Cost { transactions, gas, wei, balance }: Cost) -> String {
    if transactions == 0 {
        return "all is deployed".to_owned();
    }
    let millions = gas.div_ceil(1_000_000);
    let ether = rounded_ether(wei);
    let balance = rounded_ether(balance);
    format!(
        "{transactions} transactions: about {millions} million gas, or {ether} ether; the deployer has {balance}"
    )
}

fn rounded_ether(wei: U256) -> String {
    let ether: f64 = format_ether(wei).parse().unwrap_or(f64::MAX);
    format!("{ether:.6}")
}
