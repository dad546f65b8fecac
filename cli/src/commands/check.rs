//! `iono check`: has a service solve a puzzle that needs the resources of its lease.

use iono_client::lease::CheckOptions;
use iono_client::{Error, ErrorKind, Result};

use super::lease_name;
use crate::args::lease::Check;
use crate::context::Context;
use crate::output::Report;

pub(crate) async fn run(context: &Context, args: &Check) -> Result<Report> {
    let lease = lease_name::find(context, &args.lease).await?;
    let options =
        CheckOptions { service: args.service.clone(), replica: args.replica, percent: args.percent };
    let progress = context.output.progress();
    let checked = match &args.runners {
        Some(folder) => lease.check_with_runners(&options, folder).await?,
        None => lease.check(&options).await?,
    };
    drop(progress);

    let service = &checked.service;
    let asked = checked.asked();
    if let Some(why) = &checked.gpu_error {
        context.output.note(&format!("the GPUs were not measured: {why}"));
    }
    let gpus =
        checked.gpus.as_ref().map(|gpus| format!("\nGPUs: {}", gpus.speed.describe())).unwrap_or_default();
    if checked.missing.is_empty() {
        let text = format!("`{service}` of lease {} has proven {asked}{gpus}", args.lease);
        return Ok(Report::new(&checked, text));
    }
    let lacks = format!(
        "`{service}` of lease {} does not get all that it pays for: {}",
        args.lease,
        checked.missing.join(", ")
    );
    let problem = Error::new(ErrorKind::Workload, lacks).hint(format!(
        "the service itself may use it: try again while it is idle; `iono rate {} 1` tells other tenants",
        args.lease
    ));
    context.output.report_failure(&problem);
    Ok(Report { status: problem.kind as u8, ..Report::new(&checked, format!("asked for {asked}{gpus}")) })
}
