//! `iono admin challenge-rules`: the version of the rules of challenges, and from when providers need a speed.

use iono_bindings::IChallengeRules;
use iono_client::chain::CallContext;
use iono_client::tx::Step;
use iono_client::{Error, ErrorKind, Result};
use serde::Serialize;

use super::sent::send_only;
use crate::args::admin::ChallengeRules;
use crate::context::Context;
use crate::output::Report;

#[derive(Serialize)]
struct Rules {
    /// `None` while the market has the rules with which it was deployed.
    present: Option<u32>,
    next: Option<u32>,
    from_era: u32,
    speed_required_from_era: Option<u32>,
}

#[derive(Serialize)]
struct Scheduled {
    from_era: u32,
}

pub(super) async fn run(context: &Context, args: ChallengeRules) -> Result<Report> {
    let chain = context.chain().await?;
    let at = chain.book.challenge_rules.ok_or_else(|| {
        Error::new(ErrorKind::Setup, "the address book names no contract ChallengeRules")
            .hint("`iono admin deploy` adds it")
    })?;
    let (step, from_era, text) = match args {
        ChallengeRules::Show => {
            let (contract, unread) = (IChallengeRules::new(at, &chain.rpc), "cannot read the rules");
            let version = contract.version().call().await.or_call(unread)?;
            let required = contract.speedRequiredFrom().call().await.or_call(unread)?;
            let [present, next, from_era] =
                [version.present, version.next, version.fromEra].map(|number| number.saturating_to());
            let some = |number: u32| (number != 0).then_some(number);
            let rules = Rules {
                present: some(present),
                next: some(next),
                from_era,
                speed_required_from_era: some(required),
            };
            return Ok(Report::new(&rules, describe(&rules)));
        }
        ChallengeRules::Schedule { rules, from_era } => {
            let call = IChallengeRules::scheduleCall { version: rules, fromEra: from_era };
            let text = format!("challenges follow version {rules} of the rules from era {from_era} on");
            (Step::new("schedule_rules", "schedule the rules", at, &call), from_era, text)
        }
        ChallengeRules::RequireSpeed { from_era } => {
            let call = IChallengeRules::requireSpeedCall { fromEra: from_era };
            (Step::new("require_speed", "require a speed", at, &call), from_era, speed_text(from_era))
        }
    };
    send_only(context, step, Scheduled { from_era }, text).await
}

fn describe(rules: &Rules) -> String {
    let present = rules
        .present
        .map_or("the rules of the deployment".to_owned(), |version| format!("version {version}"));
    let next = rules.next.filter(|_| rules.next != rules.present);
    let later = next.map(|version| format!("; from era {} on version {version}", rules.from_era));
    let speed = speed_text(rules.speed_required_from_era.unwrap_or(0));
    format!("challenges follow {present}{}\n{speed}", later.unwrap_or_default())
}

fn speed_text(from_era: u32) -> String {
    match from_era {
        0 => "providers without a speed keep the earlier puzzles".to_owned(),
        era => format!("providers need a speed from era {era} on"),
    }
}
