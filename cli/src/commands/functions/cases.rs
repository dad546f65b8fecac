//! `iono fn complain`, `flag`, `source`, `bond` and `rate`.
//!
//! The first three file a case, which takes a deposit and which a committee decides by a vote on a motion. A bond is
//! SPON that an owner stakes on a function.

use iono_client::{Error, ErrorKind, Result};
use iono_economy::filing::Request;
use iono_economy::{BondChange, Economy};
use iono_functions::Functions;
use serde_json::json;

use crate::args::function_cases::FunctionCase;
use crate::commands::gov::motions;
use crate::context::Context;
use crate::output::Report;

pub(super) async fn run(context: &Context, args: FunctionCase) -> Result<Report> {
    let client = context.client().await?;
    let economy = Economy::of(client);
    let functions = Functions::of(client)?;
    match args {
        FunctionCase::Complain { provider, function, slash, evidence } => {
            let mut version = None;
            if let Some(name) = function {
                let (id, definition, _) = functions.find(&name).await?.published().await?;
                version = Some((id, definition.into()));
            }
            let request = Request::Complaint { provider, version, bp: slash.unwrap_or(0) };
            Ok(motions::report(&economy.file(request, &evidence).await?))
        }
        FunctionCase::Flag { function, activity, evidence, .. } => {
            let id = functions.find(&function).await?.id;
            // `--lift` excludes an activity, and a request without an activity asks to lift the flag.
            let request = Request::Flag(id, activity.as_deref());
            Ok(motions::report(&economy.file(request, &evidence).await?))
        }
        FunctionCase::Source { function, evidence } => {
            let (version, _, _) = functions.find(&function).await?.published().await?;
            Ok(motions::report(&economy.file(Request::Source(version), &evidence).await?))
        }
        FunctionCase::Bond { function, amount, notice, withdraw, .. } => {
            let change = match &amount {
                Some(amount) => BondChange::Add(amount),
                None if notice => BondChange::Notice,
                None if withdraw => BondChange::Withdraw,
                None => BondChange::Forfeit,
            };
            let text = describe_bond_change(&change);
            let id = functions.find(&function).await?.id;
            let transactions = economy.change_bond(id, change).await?;
            Ok(Report::new(&json!({"id": id, "transactions": transactions}), text))
        }
        FunctionCase::Rate { function, stars, provider } => {
            let (version, _, providers) = functions.find(&function).await?.published().await?;
            let Some(node) = providers.iter().position(|member| *member == provider) else {
                return Err(Error::new(
                    ErrorKind::NotFound,
                    format!("provider {provider} is no node of {function}"),
                ));
            };
            let transactions = economy.rate(version, node, stars).await?;
            let text = format!("rated with {stars} stars");
            Ok(Report::new(&json!({"stars": stars, "transactions": transactions}), text))
        }
    }
}

fn describe_bond_change(change: &BondChange<'_>) -> &'static str {
    match change {
        BondChange::Add(_) => "the bond has grown, and has no notice",
        BondChange::Notice => "the bond can be withdrawn 14 days after its notice",
        BondChange::Withdraw => "the bond is withdrawn",
        BondChange::Forfeit => "insurance has the bond",
    }
}
