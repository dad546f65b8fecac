//! `iono gov motion`: what committees vote on.

use iono_client::Result;
use iono_economy::filing::Request;
use iono_economy::motions::Motion;
use iono_economy::{Economy, Sent};

use crate::args::committees::Motion as Args;
use crate::context::Context;
use crate::output::{Report, format_pairs};

pub(super) async fn run(context: &Context, args: Args) -> Result<Report> {
    let economy = Economy::of(context.client().await?);
    let changed = match args {
        Args::List { before } => return Ok(list(context, &economy.motions(before).await?)),
        Args::Vote { motion, choice } => economy.vote(motion, &choice).await?,
        Args::Close { motion, function } => economy.close(motion, function).await?,
        Args::Claim { fund, amount, purpose, to, evidence } => {
            let own_address = context.address().await?;
            let payee = to.unwrap_or(own_address);
            let request = Request::Payment { fund, payee, amount: &amount, purpose: &purpose };
            economy.file(request, &evidence).await?
        }
        Args::Ban { activity, lift, evidence } => {
            // The flag says whether the activity is to be banned, or allowed again.
            economy.file(Request::Ban(&activity, !lift), &evidence).await?
        }
        Args::Mining => economy.open_mining().await?,
    };
    Ok(report(&changed))
}

/// Reports a motion after a transaction.
pub(crate) fn report(motion: &Sent<Motion>) -> Report {
    Report::new(motion, describe(&motion.result))
}

fn list(context: &Context, motions: &[Motion]) -> Report {
    if motions.is_empty() {
        context.output.note("there are no motions");
    }
    let paragraphs: Vec<String> = motions.iter().map(describe).collect();
    Report::new(&motions, paragraphs.join("\n\n"))
}

fn describe(motion: &Motion) -> String {
    let mut pairs = vec![
        ("motion", format!("{} of committee {}", motion.motion, motion.committee)),
        ("effect", motion.effect.clone()),
    ];
    if let Some(filer) = motion.filer {
        pairs.push(("filed by", filer.to_string()));
    }
    if let Some(evidence) = &motion.evidence {
        pairs.push(("evidence", evidence.clone()));
    }
    pairs.push(("state", motion.status.clone()));
    pairs.push(("votes", format!("{} yes and {} no, of {} SPON", motion.yes, motion.no, motion.total)));
    for app in &motion.apps {
        pairs.push(("function", format!("{}: {} votes, {} SPON due", app.function, app.votes, app.due)));
    }
    if motion.result.0 != 0 {
        pairs.push(("slashed or paid", format!("{} SPON", motion.result)));
    }
    if motion.fee.0 != 0 {
        pairs.push(("due to you", format!("{} SPON", motion.fee)));
    }
    format_pairs(&pairs)
}
