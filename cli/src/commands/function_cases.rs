//! `iono fn complain`, `flag`, `source`, `bond` and `rate`.

use iono_client::{Error, ErrorKind, Result};
use iono_economy::filing::Request;
use iono_economy::{BondChange, Economy};
use iono_functions::Functions;
use serde_json::json;

use super::committees::changed;
use crate::args::function_cases::FunctionCase;
use crate::context::Context;
use crate::output::Report;

pub(super) async fn run(context: &Context, args: FunctionCase) -> Result<Report> {
    let client = context.client().await?;
    let (economy, functions) = (Economy::of(client), Functions::of(client)?);
    let filed = match args {
        FunctionCase::Complain { provider, function, slash, evidence } => {
            let mut version = None;
            if let Some(name) = function {
                let (id, definition, _) = functions.find(&name).await?.published().await?;
                version = Some((id, definition.into()));
            }
            economy.file(Request::Complaint { provider, version, bp: slash.unwrap_or(0) }, &evidence).await?
        }
        FunctionCase::Flag { function, activity, evidence, .. } => {
            economy
                .file(Request::Flag(functions.find(&function).await?.id, activity.as_deref()), &evidence)
                .await?
        }
        FunctionCase::Source { function, evidence } => {
            economy
                .file(Request::Source(functions.find(&function).await?.published().await?.0), &evidence)
                .await?
        }
        FunctionCase::Bond { function, amount, notice, withdraw, .. } => {
            let (change, text) = match &amount {
                Some(amount) => (BondChange::Add(amount), "the bond has grown, and has no notice"),
                None if notice => (BondChange::Notice, "the bond can be withdrawn 14 days after its notice"),
                None if withdraw => (BondChange::Withdraw, "the bond is withdrawn"),
                None => (BondChange::Forfeit, "insurance has the bond"),
            };
            let id = functions.find(&function).await?.id;
            return Ok(Report::new(
                &json!({"id": id, "transactions": economy.change_bond(id, change).await?}),
                text,
            ));
        }
        FunctionCase::Rate { function, stars, provider } => {
            let (version, _, providers) = functions.find(&function).await?.published().await?;
            let node = providers.iter().position(|one| *one == provider);
            let node = node.ok_or_else(|| {
                Error::new(ErrorKind::NotFound, format!("provider {provider} is no node of {function}"))
            })?;
            let transactions = economy.rate(version, node, stars).await?;
            return Ok(Report::new(
                &json!({"stars": stars, "transactions": transactions}),
                format!("rated with {stars} stars"),
            ));
        }
    };
    Ok(changed(&filed))
}
