//! `iono service logs`.

use futures::TryStreamExt as _;
use iono_client::lease::LogQuery;
use iono_client::{Error, Result};
use iono_service_commands::Tenant as _;
use iono_time::machine_unix_now;
use serde::Serialize;

use super::named;
use crate::args::service::{Logs, Named};
use crate::commands::logs::Writer;
use crate::context::Context;
use crate::output::Report;

/// A line of a controller's log.
#[derive(Serialize)]
struct ControllerLine<'a> {
    text: &'a str,
}

pub(super) async fn run(context: &Context, args: &Logs) -> Result<Report> {
    if !args.controller {
        let since = args.since.map(|since| machine_unix_now().saturating_sub(since.as_secs()));
        let query = LogQuery { service: None, follow: args.follow, tail: args.tail, since };
        return of_replicas(context, &args.service, &query).await;
    }
    let mut writer = Writer::new(context.output.clone(), args.follow);
    read_controller_log(context, args, |text| writer.item(&ControllerLine { text }, text)).await?;
    writer.end()?;
    Ok(Report::streamed(0))
}

pub(crate) async fn of_replicas(context: &Context, service: &Named, query: &LogQuery) -> Result<Report> {
    let mut writer = Writer::new(context.output.clone(), query.follow);
    let warn = |lease: u64, error: Error| context.output.warn(&format!("lease {lease}: {error}"));
    let write = |entry: iono_controller::ReplicaLine| {
        writer.item(&entry, &format!("{}/{} | {}", entry.lease, entry.line.service, entry.line.text))
    };
    named(service).find(context).await?.read_logs(query, write, warn).await?;
    writer.end()?;
    Ok(Report::streamed(0))
}

/// Reads the log of the controller on this machine, or else that of the service's host.
async fn read_controller_log(
    context: &Context,
    args: &Logs,
    mut on_line: impl FnMut(&str) -> Result<()>,
) -> Result<()> {
    let folder = context.folder_of(&args.service.name)?;
    let host = match folder.read_description()? {
        Some(_) => None,
        None => named(&args.service).host(context).await?,
    };
    let Some(host) = host else { return folder.read_log(args.tail, args.follow, on_line).await };
    let query = LogQuery { service: None, follow: args.follow, tail: args.tail, since: None };
    let lease = host.lease();
    let mut lines = if args.follow { lease.follow_logs(&query).await? } else { lease.logs(&query).await? };
    while let Some(line) = lines.try_next().await? {
        on_line(&line.text)?;
    }
    Ok(())
}
