//! `iono subnet`: the terms of a provider's subnet of light nodes, and the votes that change them (SP-38).

use iono_client::light_nodes::format_share;
use iono_client::spon::Spon;
use iono_client::subnets::{Change, Subnet, SubnetProposal, Terms};
use iono_client::time::format_span;
use iono_client::{Client, Result};

use crate::args::fizz::{Side, Subnet as Args, SubnetTerms};
use crate::context::Context;
use crate::output::{Report, format_pairs, table};

pub(crate) async fn run(context: &Context, args: Args) -> Result<Report> {
    let client = context.client().await?;
    let subnets = client.subnets();
    Ok(match args {
        Args::Show { provider } => show(&subnets.get(provider).await?),
        Args::Proposals { provider } => proposals(context, &subnets.proposals(provider).await?),
        Args::Found { provider, terms } => {
            let done = format!("provider {provider} has a subnet; its terms change by vote from now on");
            Report::new(&subnets.found(provider, parse_terms(client, &terms).await?).await?, done)
        }
        Args::Open { provider, off } => {
            let how =
                if off { "each light node has to be accepted" } else { "whoever registers is accepted" };
            Report::new(&subnets.set_open(provider, !off).await?, how)
        }
        Args::ProposeTerms { provider, terms } => {
            propose(client, provider, Change::Terms(parse_terms(client, &terms).await?)).await?
        }
        Args::ProposeExpulsion { provider, member } => {
            propose(client, provider, Change::Expel(member)).await?
        }
        Args::ProposeReadmission { provider, member } => {
            propose(client, provider, Change::Readmit(member)).await?
        }
        Args::Vote { proposal, side } => {
            let support = side == Side::Yes;
            let done = format!("voted {} on proposal {proposal}", if support { "yes" } else { "no" });
            Report::new(&subnets.vote(proposal, support).await?, done)
        }
        Args::Execute { proposal } => {
            Report::new(&subnets.execute(proposal).await?, format!("proposal {proposal} is carried out"))
        }
    })
}

async fn parse_terms(client: &Client, terms: &SubnetTerms) -> Result<Terms> {
    // Token 0 is SPON.
    let delegation = client.tokens().await?.by_id(0)?.parse(&terms.min_delegation)?;
    Ok(Terms { share_bp: terms.share, min_delegation: delegation.into() })
}

async fn propose(client: &Client, provider: u32, change: Change) -> Result<Report> {
    let made = client.subnets().propose(provider, change).await?;
    let (_, now) = client.chain().head().await?;
    let proposal = made.proposal;
    let left = format_span(made.closes.saturating_sub(now));
    let text = format!("proposal {proposal} is voted on for {left}: `iono subnet vote {proposal} yes`");
    Ok(Report::new(&made, text))
}

fn show(subnet: &Subnet) -> Report {
    let Subnet { provider, open, terms, next, next_from_era } = subnet;
    let mut pairs = vec![
        ("subnet of", format!("provider {provider}")),
        ("joins", if *open { "whoever registers" } else { "whom the provider accepts" }.to_owned()),
        ("share", format!("{} of a lease's net", format_share(terms.share_bp))),
        ("delegation", format!("{} SPON for each light node", terms.min_delegation.exact())),
    ];
    if terms != next {
        let share = format_share(next.share_bp);
        let delegation = next.min_delegation.exact();
        pairs.push(("then", format!("{share} and {delegation} SPON from era {next_from_era} on")));
    }
    Report::new(subnet, format_pairs(&pairs))
}

fn proposals(context: &Context, proposals: &[SubnetProposal]) -> Report {
    if proposals.is_empty() {
        context.output.note("nothing was proposed in this subnet");
        return Report::new(&proposals, "");
    }
    let rows = proposals.iter().map(|one| {
        let [yes, no, quorum] = [one.yes, one.no, one.quorum].map(|shares| Spon::from(shares).exact());
        vec![one.proposal.to_string(), one.change.clone(), one.state.clone(), yes, no, quorum]
    });
    Report::new(&proposals, table(&["ID", "CHANGE", "STATE", "YES", "NO", "QUORUM"], rows))
}
