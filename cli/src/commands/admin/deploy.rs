//! `iono admin plan` and `deploy`: prints a plan, deploys what a market lacks, and writes its address book.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use alloy::primitives::utils::format_ether;
use alloy::primitives::{Address, U256};
use iono_client::{AddressBook, Client, Error, ErrorContext, ErrorKind, LocalAccount, Result};
use iono_identity::keystore;
use iono_launch::{Contracts, Cost, Deployment, Options, Origin, Plan, PlannedValue, book_for_launch};
use serde::Serialize;

use crate::args::admin::Deploy;
use crate::context::Context;
use crate::keys;
use crate::output::{Output, Report, format_pairs, table};

#[derive(Serialize)]
struct MarketDeployed<'a> {
    address_book: &'a Path,
    deployer: Address,
    dry_run: bool,
    book: &'a AddressBook,
    cost: Cost,
    values: &'a [PlannedValue],
    warnings: &'a [String],
}

pub(super) async fn run(context: &Context, args: &Deploy) -> Result<Report> {
    let output = &context.output;
    let dry_run = context.global.dry_run;
    let plan = args.plan.as_deref().map(Plan::read).transpose()?;
    let out = book_file(context, args)?;
    let client = deployer_client(context, args.private_key_file.as_deref(), plan.as_ref()).await?;
    let deployer = client.address().await?;
    let has_named_file = args.out.is_some() || context.global.address_book.is_some();
    if !has_named_file {
        refuse_book_of_other_market(&out, &client.chain().book)?;
    }

    let contracts = Contracts::find(args.repository.as_deref())?;
    let progress = output.progress();
    match contracts.reason_to_compile() {
        Some(reason) => {
            output.note(reason);
            progress.wait("checking the chain and compiling the contracts (minutes at first)");
        }
        None => progress.wait("checking the chain and the plan"),
    }
    let options = Options { plan: plan.as_ref(), is_devnet: args.dev, contracts: &contracts, out: &out };
    let deployment = Deployment::plan(&client, options).await?;
    drop(progress);
    for note in &deployment.notes {
        output.note(note);
    }

    let book = if dry_run { deployment.book().clone() } else { send(output, &deployment).await? };
    let text = if dry_run { describe_dry_run(&deployment) } else { describe_market(&book, deployer, &out) };
    let result = MarketDeployed {
        address_book: &out,
        deployer,
        dry_run,
        book: &book,
        cost: deployment.cost,
        values: &deployment.values,
        warnings: &deployment.warnings,
    };
    Ok(Report::new(&result, text))
}

/// `iono admin plan`: prints the example of a plan, for the chain of the RPC if there is one.
pub(super) async fn print_plan(context: &Context) -> Result<Report> {
    let rpc = context.rpc();
    let chain_id = if rpc.is_empty() { None } else { Some(iono_launch::chain_id(rpc).await?) };
    let plan = Plan::example(chain_id);
    Ok(Report::new(&serde_json::json!({ "plan": plan }), plan))
}

async fn send(output: &Output, deployment: &Deployment<'_>) -> Result<AddressBook> {
    for warning in &deployment.warnings {
        output.warn(warning);
    }
    output.note(&describe_cost(deployment.cost));
    let book = deployment.send(|step| output.note(step)).await?;
    for role in deployment.roles() {
        output.note(role);
    }
    Ok(book)
}

/// Where the address book is written.
fn book_file(context: &Context, args: &Deploy) -> Result<PathBuf> {
    let Some(file) = args.out.as_deref().or(context.address_book()) else {
        return Err(Error::new(ErrorKind::Usage, "say where the address book is written with --out FILE"));
    };
    std::path::absolute(file).or_fail(ErrorKind::Setup, "cannot find the address book's folder")
}

/// Fails if the configured address book belongs to another market than the one that is being deployed. All later
/// commands use that file, so it is overwritten with another market only if the user names it.
fn refuse_book_of_other_market(file: &Path, market: &AddressBook) -> Result<()> {
    if AddressBook::load(file).is_ok_and(|configured| !configured.is_same_market(market)) {
        let message = format!("the configured {} is the address book of another market", file.display());
        return Err(
            Error::new(ErrorKind::Usage, message).hint("nothing was sent; name a new file with --out FILE")
        );
    }
    Ok(())
}

/// A client that signs as the deployer, for a market whose contracts may not exist yet.
async fn deployer_client(context: &Context, key_file: Option<&Path>, plan: Option<&Plan>) -> Result<Client> {
    let signer = match key_file {
        Some(path) => {
            let key = keystore::parse_key(&keys::read_secret(path, "the deployer's private key")?);
            key.or_fail(ErrorKind::Setup, format_args!("cannot use {}", path.display()))?
        }
        None => context.signer().await?,
    };
    let book = book_for_launch(context.rpc(), signer.address(), plan).await?;
    let account = LocalAccount::new(signer).max_tip_gwei(context.global.max_tip_gwei);
    let builder = Client::builder(context.rpc().to_vec(), book).account(Arc::new(account));
    builder.receipt_timeout(context.global.receipt_timeout).connect().await
}

/// Describes the values, roles and cost of a deployment. The warnings stand last, so that the long table does not push
/// them off the screen.
fn describe_dry_run(deployment: &Deployment<'_>) -> String {
    let rows = deployment
        .values
        .iter()
        .map(|value| vec![value.key.clone(), origin_name(value.from).to_owned(), value.text.clone()]);
    let mut lines = vec![table(&["KEY", "FROM", "VALUE"], rows), String::new()];
    lines.extend_from_slice(deployment.roles());
    lines.push(describe_cost(deployment.cost));
    lines.extend(deployment.warnings.iter().map(|warning| format!("warning: {warning}")));
    lines.push("dry run: nothing was sent and no address book was written".to_owned());
    lines.join("\n")
}

fn origin_name(origin: Origin) -> &'static str {
    match origin {
        Origin::Plan => "plan",
        Origin::Environment => "environment",
        Origin::BlockTime => "block time",
        Origin::Default => "default",
    }
}

fn describe_market(book: &AddressBook, deployer: Address, file: &Path) -> String {
    let symbols: Vec<&str> = book.tokens.keys().map(String::as_str).collect();
    let market = book.deployer.unwrap_or(deployer);
    let mut pairs = vec![
        ("chain", book.chain_id.to_string()),
        ("deployer", deployer.to_string()),
        ("tokens", symbols.join(", ")),
        ("address book", file.display().to_string()),
        ("users join with", format!("iono init --rpc URL --address-book {market}")),
    ];
    let lacking: Vec<&str> = book.lacking().map(iono_bindings::Stage::name).collect();
    if !lacking.is_empty() {
        pairs.push(("missing stages", lacking.join(", ")));
    }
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
