//! `iono gov council`.

use iono_admin::proposals::Executor;
use iono_client::Result;
use iono_economy::Economy;
use iono_economy::council::{Council, CouncilMotion};

use super::commands;
use crate::args::committees::Council as Command;
use crate::context::Context;
use crate::output::{Report, format_pairs, table};

pub(super) async fn run(context: &Context, args: Command) -> Result<Report> {
    let client = context.client().await?;
    let economy = Economy::of(client);
    let changed = match args {
        Command::Show => {
            let council = economy.council().await?;
            return Ok(Report::new(&council, describe(&council)));
        }
        Command::Election => economy.advance_election().await?,
        Command::Nominate { candidate } => economy.nominate(candidate).await?,
        Command::Vote { candidate, amount } => economy.vote_for(candidate, &amount).await?,
        Command::Withdraw => economy.withdraw_votes().await?,
        Command::Propose { title, commands } => {
            let executor = Executor::timelock(client.chain())?;
            let calls = commands::calls(context, executor, &commands).await?;
            economy.propose_in_council(title, calls).await?
        }
        Command::Approve { motion } => economy.approve_in_council(motion).await?,
        Command::Execute { motion } => economy.execute_for_council(motion).await?,
    };
    Ok(Report::new(&changed, describe(&changed.result)))
}

fn describe(council: &Council) -> String {
    let mut paragraphs = vec![describe_election(council)];
    if !council.candidates.is_empty() {
        paragraphs.push(candidate_table(council));
    }
    paragraphs.extend(council.motions.iter().map(describe_motion));
    paragraphs.join("\n\n")
}

fn describe_election(council: &Council) -> String {
    let mut pairs: Vec<_> = council.members.iter().map(|member| ("member", member.to_string())).collect();
    let power = if council.has_power { "it can use the timelock" } else { "none, until a vote gives it" };
    pairs.push(("power", power.to_owned()));
    pairs.push(("election", council.status.clone()));
    pairs.push(("yours", format!("{} SPON", council.locked)));
    if council.quorum.0 != 0 {
        pairs.push(("votes", format!("{} SPON; the quorum is {}", council.turnout, council.quorum)));
    }
    format_pairs(&pairs)
}

fn candidate_table(council: &Council) -> String {
    let rows = council.candidates.iter().map(|candidate| {
        let named_by = if candidate.is_nominee { "a nominator" } else { "holders" };
        vec![
            candidate.candidate.to_string(),
            named_by.to_owned(),
            candidate.support.to_string(),
            candidate.votes.to_string(),
        ]
    });
    table(&["CANDIDATE", "NAMED BY", "SUPPORT", "VOTES"], rows)
}

fn describe_motion(motion: &CouncilMotion) -> String {
    let mut pairs = vec![("motion", motion.motion.to_string()), ("title", motion.title.clone())];
    for change in &motion.changes {
        pairs.push(("change", change.clone()));
    }
    pairs.push(("state", format!("{}; {} of {} approvals", motion.status, motion.approvals, motion.needed)));
    format_pairs(&pairs)
}
