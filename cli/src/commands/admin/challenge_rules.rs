//! `iono admin challenge-rules`: the version of the rules of challenges, and from when providers need a speed.
//!
//! A challenge is a puzzle with which Slark nodes check a provider's hardware. A provider registers its speed: the
//! number of the puzzle's tasks that each of its cores does in a second. Providers without a speed get the puzzles of
//! version 1, until governance requires a speed. From then on they count as not ready.

use iono_admin::challenge_rules::{self, Schedule};
use iono_client::Result;
use serde_json::json;

use crate::args::admin::ChallengeRules;
use crate::commands::sent;
use crate::context::Context;
use crate::output::Report;

pub(super) async fn run(context: &Context, args: ChallengeRules) -> Result<Report> {
    let client = context.client().await?;
    match args {
        ChallengeRules::Show => {
            let schedule = challenge_rules::read(client.chain()).await?;
            Ok(Report::new(&schedule, describe(&schedule)))
        }
        ChallengeRules::Schedule { rules, from_era } => {
            let receipt = challenge_rules::schedule(client, rules, from_era).await?;
            let text = format!("challenges follow version {rules} of the rules from era {from_era} on");
            Ok(sent::report(receipt, json!({"from_era": from_era}), text))
        }
        ChallengeRules::RequireSpeed { from_era } => {
            let receipt = challenge_rules::require_speed(client, from_era).await?;
            Ok(sent::report(receipt, json!({"from_era": from_era}), describe_speed(from_era)))
        }
    }
}

fn describe(schedule: &Schedule) -> String {
    let mut rules = match schedule.present {
        Some(version) => format!("version {version}"),
        None => "the rules of the deployment".to_owned(),
    };
    if let Some(next) = schedule.next
        && schedule.next != schedule.present
    {
        rules += &format!("; from era {} on version {next}", schedule.from_era);
    }
    let speed = describe_speed(schedule.speed_required_from_era.unwrap_or(0));
    format!("challenges follow {rules}\n{speed}")
}

/// Says from which era providers need a speed. Era 0 means that none is required.
fn describe_speed(from_era: u32) -> String {
    match from_era {
        0 => "providers without a speed keep the earlier puzzles".to_owned(),
        era => format!("providers need a speed from era {era} on"),
    }
}
