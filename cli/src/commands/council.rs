//! `iono gov council`.

use iono_client::Result;
use iono_client::eras::deployed;
use iono_economy::Economy;
use iono_economy::council::{Council, CouncilMotion};

use super::gov_commands;
use crate::args::committees::Council as Command;
use crate::context::Context;
use crate::output::{Report, format_pairs, table};

pub(super) async fn run(context: &Context, args: Command) -> Result<Report> {
    let client = context.client().await?;
    let economy = Economy::of(client);
    let changed = match args {
        Command::Show => {
            return economy.council().await.map(|council| Report::new(&council, describe(&council)));
        }
        Command::Election => economy.advance_election().await?,
        Command::Nominate { candidate } => economy.nominate(candidate).await?,
        Command::Vote { candidate, amount } => economy.vote_for(candidate, &amount).await?,
        Command::Withdraw => economy.withdraw_votes().await?,
        Command::Propose { title, commands } => {
            let calls = gov_commands::calls(
                context,
                client.chain(),
                deployed(client.chain().book.timelock)?,
                &commands,
            )
            .await?;
            economy.propose_in_council(title, calls).await?
        }
        Command::Approve { motion } => economy.approve_in_council(motion).await?,
        Command::Execute { motion } => economy.execute_for_council(motion).await?,
    };
    Ok(Report::new(&changed, describe(&changed.result)))
}

fn describe(council: &Council) -> String {
    let mut lines: Vec<_> = council.members.iter().map(|member| ("member", member.to_string())).collect();
    lines.extend([
        (
            "power",
            if council.has_power { "it can use the timelock" } else { "none, until a vote gives it" }
                .to_owned(),
        ),
        ("election", council.status.clone()),
        ("yours", format!("{} SPON", council.locked)),
    ]);
    if council.quorum.0 != 0 {
        lines.push(("votes", format!("{} SPON; the quorum is {}", council.turnout, council.quorum)));
    }
    let candidates = council.candidates.iter().map(|one| {
        let origin = if one.is_nominee { "a nominator" } else { "holders" };
        vec![one.candidate.to_string(), origin.to_owned(), one.support.to_string(), one.votes.to_string()]
    });
    let candidates = (!council.candidates.is_empty())
        .then(|| table(&["CANDIDATE", "NAMED BY", "SUPPORT", "VOTES"], candidates));
    let parts =
        [format_pairs(&lines)].into_iter().chain(candidates).chain(council.motions.iter().map(motion));
    parts.collect::<Vec<_>>().join("\n\n")
}

fn motion(one: &CouncilMotion) -> String {
    let mut lines = vec![("motion", one.motion.to_string()), ("title", one.title.clone())];
    lines.extend(one.changes.iter().map(|change| ("change", change.clone())));
    lines.push(("state", format!("{}; {} of {} approvals", one.status, one.approvals, one.needed)));
    format_pairs(&lines)
}
