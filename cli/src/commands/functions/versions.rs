//! `iono fn deploy` and `repair`: new versions of a function.

use iono_client::Result;
use iono_functions::{DeployOptions, Deployed, Function, Functions, Project};

use crate::args::functions::Rollout;
use crate::commands::text::date;
use crate::context::Context;
use crate::output::Report;

pub(super) async fn deploy(context: &Context, project: &Project, rollout: Rollout) -> Result<Report> {
    let functions = Functions::of(context.client().await?)?;
    let progress = context.output.progress();
    let show_step = |text: &str| progress.wait(text);
    let options = options(context, rollout, &show_step).await?;
    let deployed = functions.deploy(project, &options).await?;
    Ok(report(&deployed))
}

pub(super) async fn repair(context: &Context, function: &Function, rollout: Rollout) -> Result<Report> {
    let progress = context.output.progress();
    let show_step = |text: &str| progress.wait(text);
    let options = options(context, rollout, &show_step).await?;
    let mut deployed = function.repair(&options).await?;
    deployed.transactions.extend(function.claim_fees().await?);
    Ok(report(&deployed))
}

async fn options<'a>(
    context: &Context,
    rollout: Rollout,
    progress: &'a (dyn Fn(&str) + Sync),
) -> Result<DeployOptions<'a>> {
    Ok(DeployOptions {
        key: context.signer().await?,
        token: rollout.token.or_else(|| context.config.token.clone()),
        budget: rollout.budget,
        duration: rollout.duration.as_secs().try_into().unwrap_or(u32::MAX),
        providers: rollout.providers,
        replace: rollout.replace,
        progress,
    })
}

fn report(deployed: &Deployed) -> Report {
    let Deployed { name, id, number, .. } = deployed;
    let nodes = deployed.leases.len();
    let start = date(deployed.starts_at);
    let mut text =
        format!("{name}: version {number} has {nodes} nodes, and takes calls from {start}\nid {id}");
    if !deployed.old_leases.is_empty() {
        let count = deployed.old_leases.len();
        text += &format!(
            "\n{count} leases of the version before still cost rent: run `iono fn repair {name}` after that"
        );
    }
    Report::new(deployed, text)
}
