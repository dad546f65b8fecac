//! `iono provider`: approval for governance, settings and earnings for owners.

mod challenges;
mod view;

use iono_admin::admission;
use iono_client::Result;
use iono_operators::providers;
use serde_json::json;

use super::{cash_out, sent};
use crate::args::provider::Provider as Args;
use crate::context::Context;
use crate::output::{Report, table};

pub(crate) async fn run(context: &Context, args: Args) -> Result<Report> {
    let client = context.client().await?;
    match args {
        Args::List => view::list(context).await,
        Args::Show { provider } => view::show(context, provider).await,
        Args::Proposals => proposals(context).await,
        Args::Approve { proposal } => {
            let approved = admission::approve(client, proposal).await?;
            Ok(Report::new(&approved, format!("proposal {proposal} is provider {} now", approved.provider)))
        }
        Args::Reject { proposal } => {
            let receipt = admission::reject(client, proposal).await?;
            Ok(sent::report(receipt, json!({"proposal": proposal}), format!("rejected proposal {proposal}")))
        }
        Args::StepDown { provider, tier } => {
            let receipt = providers::lower_trust_tier(client, provider, tier).await?;
            let text = format!("provider {provider} is in trust tier {tier} now");
            Ok(sent::report(receipt, json!({"provider": provider, "trust_tier": tier}), text))
        }
        Args::Drain { provider, off } => {
            let draining = !off;
            let receipt = providers::set_draining(client, provider, draining).await?;
            let what =
                if draining { "takes no new leases; the present ones stay" } else { "takes leases again" };
            let text = format!("provider {provider} {what}");
            Ok(sent::report(receipt, json!({"provider": provider, "draining": draining}), text))
        }
        Args::Payout { provider, to } => {
            let receipt = providers::set_payout(client, provider, to).await?;
            let text = format!("provider {provider} is paid to {to} now");
            Ok(sent::report(receipt, json!({"provider": provider, "payout": to}), text))
        }
        Args::CashOut { provider, token } => cash_out::provider(context, provider, token.as_deref()).await,
        Args::Sweep { provider, token, to } => {
            let swept = providers::sweep(client, provider, token.as_deref(), to).await?;
            Ok(Report::new(&swept, format!("took {} out of {}", swept.amount, swept.account)))
        }
    }
}

async fn proposals(context: &Context) -> Result<Report> {
    let waiting = admission::pending(&context.chain().await?).await?;
    if waiting.is_empty() {
        context.output.note("no proposal waits");
        return Ok(Report::new(&waiting, ""));
    }
    let rows = waiting.iter().map(|pending| {
        vec![
            pending.proposal.to_string(),
            pending.owner.to_string(),
            pending.region.clone(),
            pending.endpoint.clone(),
        ]
    });
    Ok(Report::new(&waiting, table(&["PROPOSAL", "OWNER", "REGION", "ENDPOINT"], rows)))
}
