//! `iono operator`: commands for the owner of an operator of the matching quorum (SP-14, SP-15).

mod key;
pub(super) mod registry;
mod view;

use iono_client::Result;
use iono_operators::matching;
use iono_operators::sets::OperatorKind;
use serde_json::json;

use super::{sent, stake};
use crate::args::operator::Operator as Args;
use crate::context::Context;
use crate::output::Report;

const KIND: OperatorKind = OperatorKind::Matching;

pub(crate) async fn run(context: &Context, args: Args) -> Result<Report> {
    match args {
        Args::Key { out } => key::create(context, &out).await,
        Args::Register(args) => registry::register(context, KIND, args).await,
        Args::Announce { operator, url } => registry::announce(context, KIND, operator, url).await,
        Args::Stake { operator, amount } => {
            let staked = matching::stake(context.client().await?, operator, &amount).await?;
            Ok(stake::staked_report(&staked))
        }
        Args::Unstake { operator, amount } => {
            let client = context.client().await?;
            let unstaked = client.operator_staking().undelegate(operator, &amount).await?;
            stake::unstaked_report(client.chain(), &unstaked).await
        }
        Args::Withdraw { request } => {
            let withdrawn = context.client().await?.operator_staking().withdraw(request).await?;
            Ok(stake::withdrawn_report(&withdrawn))
        }
        Args::Enter { operator, evict } => registry::enter(context, KIND, operator, evict).await,
        Args::Exit { operator } => registry::exit(context, KIND, operator).await,
        Args::Sync { operator } => {
            let receipt = matching::sync(context.client().await?, operator).await?;
            Ok(sent::report(
                receipt,
                json!({"operator": operator}),
                format!("operator {operator} is weighed anew"),
            ))
        }
        Args::List => view::list(context).await,
        Args::Status { operator } => view::status(context, operator).await,
        Args::Claim { operator, era, token } => claim(context, operator, era, token.as_deref()).await,
    }
}

async fn claim(context: &Context, operator: u32, era: Option<u32>, token: Option<&str>) -> Result<Report> {
    let claimed = matching::claim(context.client().await?, operator, era, token).await?;
    let lines: Vec<String> = claimed
        .paid
        .iter()
        .map(|paid| format!("era {}: {} to {}", paid.era, paid.amount, claimed.owner))
        .collect();
    Ok(Report::new(&claimed, lines.join("\n")))
}
