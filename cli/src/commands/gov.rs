//! `iono gov`: proposals and votes of the network (SP-52).

use iono_client::Result;
use iono_client::eras::deployed;
use iono_client::governance::{NetworkProposal, Title};
use iono_economy::{Economy, part};

use super::{committees, council, gov_commands};
use crate::args::gov::Gov;
use crate::context::Context;
use crate::output::{Report, format_pairs};

pub(crate) async fn run(context: &Context, args: Gov) -> Result<Report> {
    let client = context.client().await?;
    let governance = client.governance().await?;
    let changed = match args {
        Gov::List => return Ok(list(context, &governance.proposals().await?)),
        Gov::Committee(args) => return committees::committee(context, args).await,
        Gov::Motion(args) => return committees::motion(context, args).await,
        Gov::Council(args) => return council::run(context, args).await,
        Gov::Propose { title, amendment, commands } => {
            let (title, book) = (Title::new(title)?, &client.chain().book);
            let executor =
                if amendment { part(book.amendments, "amendments")? } else { deployed(book.timelock)? };
            let mut calls = gov_commands::calls(context, client.chain(), executor, &commands).await?;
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
