//! Records when the backup of a folder begins and ends. One **run** takes many commits, and only the state after its last
//! one is a whole backup.
//!
//! Each backed-up folder has a *record* in the vault: a hidden object that describes its latest run. It is written before
//! the upload and again after it, so an interrupted run is one without an end. A record with an interval is a *schedule*:
//! the folder is *overdue* if no run finishes in about that time.

pub(crate) mod record;

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use futures::TryStreamExt as _;
use iono_client::{Error, ErrorKind, Result};
use iono_vault::{Change, ObjectName};

pub use self::record::{Overdue, Run, RunEnd};
use crate::files::{self, PlannedUpload, UploadOptions, Uploaded};
use crate::listing;
use crate::progress::Progress;
use crate::stage::now;
use crate::vault::Vault;
use crate::writer::Writer;

/// Uploads a folder, and records the beginning and the end of that run. A single file or a dry run gets no record.
/// Without an `interval`, the folder keeps the schedule that it has.
pub(crate) async fn back_up(
    vault: &Arc<Vault>,
    from: &Path,
    to: &ObjectName,
    options: &UploadOptions,
    interval: Option<Duration>,
    progress: Progress<'_>,
) -> Result<Uploaded> {
    if options.is_dry_run || !from.is_dir() {
        return files::upload(vault, from, to, options, progress).await;
    }
    let folder = record::folder_of(to);

    // A new schedule is recorded at once, so that a backup which is refused every night becomes overdue.
    let mut early_run = None;
    if interval.is_some() && !has_schedule(vault, &folder).await? {
        // The writer is made only for its check, which fails at once if no write could succeed. The commit of the
        // record would be tried for most of a minute.
        Writer::new(Arc::clone(vault)).await?;
        early_run = Some(begin_run(vault, &folder, interval).await?);
    }
    // Otherwise a refused upload is no run, since it has not left the folder half done.
    let Some(planned) = PlannedUpload::new(vault, from, to, options, progress).await? else {
        return Ok(Uploaded::interrupted());
    };
    let run = match early_run {
        Some(run) => run,
        None => begin_run(vault, &folder, interval).await?,
    };

    let uploaded = planned.carry_out().await?;
    if uploaded.is_interrupted {
        return Ok(uploaded);
    }
    let end = RunEnd {
        time: now(),
        chain_time: chain_time(vault).await,
        after_commit: vault.index().head().await?.number,
        objects: uploaded.stored.objects as u64,
        bytes: uploaded.stored.bytes,
        failed: uploaded.failed.len() as u64,
    };
    write_record(vault, &run.finish(end)).await?;
    Ok(uploaded)
}

/// Records the beginning of a folder's next run.
async fn begin_run(vault: &Vault, folder: &str, interval: Option<Duration>) -> Result<Run> {
    let previous = latest_run(vault, folder).await?;
    let last_commit = vault.index().head().await?.number;
    let run = Run::begin(folder.to_owned(), previous.as_ref(), interval, last_commit, now());
    write_record(vault, &run).await?;
    Ok(run)
}

async fn has_schedule(vault: &Vault, folder: &str) -> Result<bool> {
    Ok(latest_run(vault, folder).await?.is_some_and(|run| run.interval_seconds.is_some()))
}

async fn latest_run(vault: &Vault, folder: &str) -> Result<Option<Run>> {
    let record = vault.object(&record::name_of(folder)).await?;
    Ok(record.and_then(|record| Run::read(folder, &record)))
}

/// Commits a run as its folder's record, in place of the one before.
async fn write_record(vault: &Vault, run: &Run) -> Result<()> {
    vault.commit(&[], &[Change::Put(record::name_of(&run.folder), run.to_object(now()))]).await
}

/// Removes the record of a folder's runs, and with it the schedule.
pub(crate) async fn end_schedule(vault: &Vault, name: &ObjectName) -> Result<()> {
    let folder = record::folder_of(name);
    let record_name = record::name_of(&folder);
    if vault.object(&record_name).await?.is_none() {
        let why = format!("no backup has run into {folder}");
        return Err(
            Error::new(ErrorKind::NotFound, why).hint("`iono storage status` names the overdue folders")
        );
    }
    vault.commit(&[], &[Change::Delete(record_name)]).await
}

/// The latest run of each folder.
pub(crate) async fn all(vault: &Vault) -> Result<Vec<Run>> {
    let mut runs = Vec::new();
    // The names of all records begin with that of the empty folder.
    let mut entries = listing::entries(vault.index(), record::name_of("").to_string());
    while let Some(entry) = entries.try_next().await? {
        let object = vault.object(&entry.name).await?;
        runs.extend(object.and_then(|object| Run::of_record(&entry.name, &object)));
    }
    Ok(runs)
}

/// The latest run of each folder that has a schedule.
pub(crate) async fn scheduled(vault: &Vault) -> Result<Vec<Run>> {
    let mut runs = all(vault).await?;
    runs.retain(|run| run.interval_seconds.is_some());
    Ok(runs)
}

/// Has a copy of a vault expect the same backups, as if each had just run.
pub(crate) async fn copy_schedules(old: &Vault, new: &Vault) -> Result<()> {
    for run in scheduled(old).await? {
        // Only a folder that has had a whole backup is copied, and only if the new vault has no record of it yet.
        let Some(old_end) = run.last_end else { continue };
        if new.object(&record::name_of(&run.folder)).await?.is_some() {
            continue;
        }
        let after_commit = new.index().head().await?.number;
        let end = RunEnd { time: now(), chain_time: chain_time(new).await, after_commit, ..old_end };
        let interval = run.interval_seconds.map(Duration::from_secs);
        let copy = Run::begin(run.folder, None, interval, after_commit, now());
        write_record(new, &copy.finish(end)).await?;
    }
    Ok(())
}

/// The folders whose backup is late.
pub(crate) async fn overdue(vault: &Vault) -> Result<Vec<Overdue>> {
    let chain_time = chain_time(vault).await;
    Ok(all(vault).await?.iter().filter_map(|run| run.overdue(chain_time)).collect())
}

/// The chain's time, by which the age of a backup is measured. By the writer's clock, the backup of a server whose
/// clock is a week ahead would seem fresh for a week longer.
async fn chain_time(vault: &Vault) -> u64 {
    vault.terms.reload_if_stale().await;
    vault.terms.get().fund.now.as_secs()
}
