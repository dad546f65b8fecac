//! `iono snapshot`: copies a lease's volumes into a vault, and back into a new lease. The snapshots of one name are a
//! series, in which each has a number, as in `db/3`.

pub(super) mod origin;

use std::sync::Arc;

use iono_client::size::format_bytes;
use iono_client::time::format_span;
use iono_client::{Error, ErrorKind, Lease, Level, Result};
use iono_snapshots::{Method, Series, Snapshot, SnapshotName};
use iono_storage::Vault;
use iono_time::unix_now;
use serde_json::json;

use super::byte_count::progress;
use super::lease_name;
use super::storage::{open_named, upkeep};
use crate::args::snapshot::{self as args, SnapshotCommand as Command, Take};
use crate::context::Context;
use crate::output::{Output, Report, format_pairs, table};

pub(super) async fn run(context: &Context, args: args::Snapshot) -> Result<Report> {
    if context.global.dry_run && !matches!(args.command, Command::Ls { .. }) {
        return Err(Error::new(ErrorKind::Usage, "this command has no dry run"));
    }
    let vault = open_named(context, args.vault).await?;
    let changes_vault = !matches!(args.command, Command::Ls { .. } | Command::Restore { .. });
    let report = perform(context, Arc::clone(&vault), args.command).await;
    if changes_vault && report.is_ok() {
        upkeep::collect_garbage(&vault, &context.output).await;
    }
    vault.close().await;
    report
}

async fn perform(context: &Context, vault: Arc<Vault>, command: Command) -> Result<Report> {
    match command {
        Command::Take(args) => take(context, vault, args).await,
        Command::Ls { name: Some(name) } => list(&context.output, &[Series::new(vault, &name)?]).await,
        Command::Ls { name: None } => list(&context.output, &Series::all(&vault).await?).await,
        Command::Rm { snapshot: SnapshotName { series, number } } => {
            let number = number.ok_or_else(|| {
                Error::new(ErrorKind::Usage, format!("name one snapshot with its number, such as {series}/1"))
            })?;
            Series::new(vault, &series)?.remove(number).await?;
            Ok(removed(&series, &[number]))
        }
        Command::Prune { name, keep } => Ok(removed(&name, &Series::new(vault, &name)?.prune(keep).await?)),
        Command::Restore { lease, snapshot } => {
            let lease = lease_name::find(context, &lease).await?;
            let restored = restore(&context.output, vault, &snapshot, &lease).await?;
            let text = format!("lease {} starts from {restored}", lease.id());
            Ok(Report::new(&json!({"lease": lease.id(), "snapshot": restored.to_string()}), text))
        }
    }
}

async fn take(context: &Context, vault: Arc<Vault>, args: Take) -> Result<Report> {
    let output = &context.output;
    let lease = lease_name::find(context, &args.lease).await?;
    let name = match args.name {
        Some(name) => name,
        None => iono_snapshots::default_series(context.client().await?, lease.id()).await?,
    };
    let series = Series::new(vault, &name)?;
    let method = args.consistency.method().unwrap_or(Method::Stop);
    output.show(
        Level::Waiting,
        if method == Method::Stop { "stopping the workload" } else { "running the hook" },
    );
    let taken = iono_snapshots::take(&series, &lease, &method, &progress(output, "stored")).await?;
    let pairs = [
        ("snapshot", taken.name().to_string()),
        ("size", format_bytes(taken.bytes)),
        ("volumes", volumes(&taken)),
    ];
    Ok(Report::new(&taken, format_pairs(&pairs)))
}

/// Lets the lease start from a snapshot, and returns that snapshot's full name.
async fn restore(
    output: &Output,
    vault: Arc<Vault>,
    name: &SnapshotName,
    lease: &Lease,
) -> Result<SnapshotName> {
    let series = Series::new(vault, &name.series)?;
    let snapshot = series.find(name.number).await?;
    output.note(&format!("restoring {} ({})", snapshot.name(), format_bytes(snapshot.bytes)));
    iono_snapshots::restore(&series, &snapshot, lease, Arc::new(progress(output, "restored"))).await?;
    lease.volumes().await?.finish_restore().await?;
    Ok(snapshot.name())
}

async fn list(output: &Output, all: &[Series]) -> Result<Report> {
    let mut snapshots = Vec::new();
    for series in all {
        snapshots.extend(series.snapshots().await?);
    }
    if snapshots.is_empty() {
        output.note("no snapshots; `iono snapshot take` takes one");
        return Ok(Report::new(&snapshots, ""));
    }
    let row = |snapshot: &Snapshot| {
        vec![
            snapshot.name().to_string(),
            format_span(unix_now().saturating_sub(snapshot.taken_at)),
            snapshot.lease.to_string(),
            if snapshot.stopped { "stop" } else { "hook" }.to_owned(),
            format_bytes(snapshot.bytes),
            volumes(snapshot),
        ]
    };
    let text = table(&["SNAPSHOT", "AGE", "LEASE", "AFTER", "SIZE", "VOLUMES"], snapshots.iter().map(row));
    Ok(Report::new(&snapshots, text))
}

fn volumes(snapshot: &Snapshot) -> String {
    snapshot.volumes.iter().map(|volume| volume.place.to_string()).collect::<Vec<_>>().join(", ")
}

fn removed(series: &str, numbers: &[u32]) -> Report {
    let names: Vec<String> = numbers.iter().map(|number| format!("{series}/{number}")).collect();
    let text =
        if names.is_empty() { "removed nothing".to_owned() } else { format!("removed {}", names.join(", ")) };
    Report::new(&json!({"removed": names}), text)
}
