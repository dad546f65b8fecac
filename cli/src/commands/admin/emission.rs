//! `iono admin emission`: the schedule of how much SPON each era may mint for rewards (ST-10, SB-5, SS-15). A schedule
//! can also have splits, which divide that SPON among liveness, bonus, licenses and the foundation.

use iono_admin::emission::{Emission, Schedule, ScheduledSplit};
use iono_client::Result;

use crate::args::rewards::Emission as Args;
use crate::context::Context;
use crate::output::{Report, table};

pub(super) async fn run(context: &Context, args: Args) -> Result<Report> {
    let emission = Emission::of(context.client().await?).await?;
    context.output.note(&format!("this is era {}", emission.era()));
    let schedule = match args {
        Args::Show => emission.schedule().await?,
        Args::Set { schedule, from_era } => emission.set(&schedule, from_era).await?,
    };
    Ok(Report::new(&schedule, describe(&schedule)))
}

fn describe(schedule: &Schedule) -> String {
    let rows = schedule.steps.iter().map(|step| vec![step.from_era.to_string(), step.per_era.to_string()]);
    let amounts = table(&["FROM ERA", "SPON PER ERA"], rows);
    if schedule.splits.is_empty() {
        return amounts;
    }
    let rows = schedule.splits.iter().map(split_row);
    let splits = table(&["FROM ERA", "BP OF LIVENESS, BONUS, LICENSES, FOUNDATION"], rows);
    format!("{amounts}\n\n{splits}")
}

fn split_row(step: &ScheduledSplit) -> Vec<String> {
    let parts = match step.split {
        Some(parts) => format!("{parts:?}"),
        None => "as the rules say".to_owned(),
    };
    vec![step.from_era.to_string(), parts]
}
