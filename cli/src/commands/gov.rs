//! `iono gov`: proposals and votes of the network (SP-52).

mod commands;
mod committees;
mod council;
pub(super) mod motions;

use iono_admin::proposals::Executor;
use iono_client::Result;
use iono_client::governance::{NetworkProposal, Title};
use iono_economy::Economy;

use crate::args::gov::Gov;
use crate::context::Context;
use crate::output::{Report, format_pairs};

pub(crate) async fn run(context: &Context, args: Gov) -> Result<Report> {
    let client = context.client().await?;
    let governance = client.governance().await?;
    let changed = match args {
        Gov::List => return Ok(list(context, &governance.proposals().await?)),
        Gov::Committee(args) => return committees::run(context, args).await,
        Gov::Motion(args) => return motions::run(context, args).await,
        Gov::Council(args) => return council::run(context, args).await,
        Gov::Propose { title, amendment, commands } => {
            let title = Title::new(title)?;
            let chain = client.chain();
            // An ordinary proposal is executed by the timelock. An amendment takes four votes and is executed by the
            // contract `Amendments`, so its proposal only has the call that takes the amendment's next step.
            let executor = if amendment { Executor::amendments(chain)? } else { Executor::timelock(chain)? };
            let mut calls = commands::calls(context, executor, &commands).await?;
            if amendment {
                calls = vec![Economy::of(client).amendment_step(calls).await?];
            }
            governance.propose(title, calls).await?
        }
        Gov::Vote { proposal, choice } => governance.vote(proposal, choice.into()).await?,
        Gov::Queue { proposal } => governance.queue(proposal).await?,
        Gov::Execute { proposal } => governance.execute(proposal).await?,
        Gov::Cancel { proposal } => governance.cancel(proposal).await?,
    };
    Ok(Report::new(&changed, describe(&changed.proposal)))
}

fn list(context: &Context, proposals: &[NetworkProposal]) -> Report {
    if proposals.is_empty() {
        context.output.note("there are no proposals");
    }
    Report::new(&proposals, proposals.iter().map(describe).collect::<Vec<_>>().join("\n\n"))
}

fn describe(one: &NetworkProposal) -> String {
    let NetworkProposal { proposal, title, proposer, yes, no, abstain, .. } = one;
    let mut lines = vec![("proposal", format!("{proposal} by {proposer}")), ("title", title.clone())];
    lines.extend(one.changes.iter().map(|change| ("change", change.clone())));
    lines.push(("state", one.status.clone()));
    lines.extend(one.quorum.map(|quorum| {
        ("votes", format!("{yes} yes, {no} no, {abstain} abstain; the quorum is {quorum} SPON"))
    }));
    format_pairs(&lines)
}
