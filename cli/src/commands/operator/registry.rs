//! `register`, `announce`, `enter` and `exit`, which `iono operator` and `iono slark` share (SP-14, SP-46).

use alloy::primitives::Address;
use iono_client::Result;
use iono_client::tx::StepReceipt;
use iono_operators::registration::{self, Endpoint, Registered};
use iono_operators::seats;
use iono_operators::sets::{OperatorKind, OperatorSets};
use serde::Serialize;
use serde_json::json;

use super::key;
use crate::args::operator::Registration;
use crate::commands::sent;
use crate::context::Context;
use crate::output::Report;

#[derive(Serialize)]
struct NewOperator {
    operator: u32,
    owner: Address,
    endpoint: Option<Endpoint>,
    transactions: Vec<StepReceipt>,
}

pub(crate) async fn register(context: &Context, kind: OperatorKind, args: Registration) -> Result<Report> {
    // All local checks run before anything is sent.
    let endpoint = args.endpoint.map(Endpoint::new).transpose()?;
    let secret = key::open(&args.bls_key, args.bls_passphrase_file).await?;
    let sets = OperatorSets::of(context.client().await?, kind)?;
    let Registered { operator, owner, receipt } = registration::register(&sets, &secret).await?;
    // This is printed now, so that the number is known even if the next step fails.
    context.output.note(&format!("registered as operator {operator}"));
    let mut transactions = vec![receipt];
    if let Some(endpoint) = &endpoint {
        transactions.push(registration::announce(&sets, operator, endpoint).await?);
    }
    let next = match kind {
        OperatorKind::Matching => format!("iono operator stake {operator} AMOUNT"),
        OperatorKind::Slark => format!("iono slark offer LICENSES --to {operator}"),
    };
    let result = NewOperator { operator, owner, endpoint, transactions };
    Ok(Report::new(&result, format!("operator {operator}; next: {next}")))
}

pub(crate) async fn announce(
    context: &Context,
    kind: OperatorKind,
    operator: u32,
    url: String,
) -> Result<Report> {
    let endpoint = Endpoint::new(url)?;
    let sets = OperatorSets::of(context.client().await?, kind)?;
    let receipt = registration::announce(&sets, operator, &endpoint).await?;
    let text = match endpoint.as_str() {
        "" => format!("operator {operator} answers nowhere"),
        url => format!("operator {operator} answers at {url}"),
    };
    Ok(sent::report(receipt, json!({"operator": operator, "endpoint": endpoint}), text))
}

pub(crate) async fn enter(
    context: &Context,
    kind: OperatorKind,
    operator: u32,
    evict: Option<u32>,
) -> Result<Report> {
    let sets = OperatorSets::of(context.client().await?, kind)?;
    let entered = seats::enter(&sets, operator, evict).await?;
    let mut text = format!("operator {operator} is in the set from era {} on", entered.from_era);
    if let Some(evicted) = evict {
        text += &format!(", in place of operator {evicted}");
    }
    Ok(Report::new(&entered, text))
}

pub(crate) async fn exit(context: &Context, kind: OperatorKind, operator: u32) -> Result<Report> {
    let sets = OperatorSets::of(context.client().await?, kind)?;
    let left = seats::exit(&sets, operator).await?;
    let era = left.from_era;
    let text = format!("operator {operator} is in the set until era {era} begins; it has to sign till then");
    Ok(Report::new(&left, text))
}
