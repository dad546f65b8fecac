//! `iono storage log`, and `ls`, `get` and `serve` with `--at`.
//!
//! A vault's journal is a chain of numbered commits, and `--at` reads the state after one of them. A run is one backup
//! of a folder. It can take many commits, so a state may have only a part of it.

use std::path::Path;
use std::sync::Arc;

use iono_client::size::format_bytes;
use iono_client::{ErrorKind, Result};
use iono_storage::{CredentialAccess, LogEntry, Moment, PastVault, Run};

use super::progress::show_progress;
use super::upload::STANDARD_STREAM;
use super::{lists, serve, view};
use crate::args::storage::StorageCommand as Command;
use crate::commands::text::{date, or_dash};
use crate::output::{Output, Report, table};

pub(super) async fn log(output: &Output, access: &CredentialAccess, limit: usize) -> Result<Report> {
    let entries = PastVault::log(access, limit).await?;
    if entries.is_empty() {
        output.note("the journal has no changes of objects");
        return Ok(Report::new(&entries, ""));
    }
    let head = ["COMMIT", "BEGAN", "ENDED", "WRITTEN", "REMOVED", "SIZE", "RUN", "NAME"];
    Ok(Report::new(&entries, table(&head, entries.iter().map(log_row))))
}

fn log_row(entry: &LogEntry) -> Vec<String> {
    let run = entry.run.as_ref();
    vec![
        entry.commit.to_string(),
        or_dash(run.map(|run| date(run.began_at))),
        or_dash(entry.time.map(date)),
        entry.written.to_string(),
        entry.removed.to_string(),
        or_dash(run.and_then(Run::end).map(|end| format_bytes(end.bytes))),
        or_dash(run.map(outcome)),
        entry.name.as_ref().map_or_else(|| "(unreadable)".to_owned(), view::printable_name),
    ]
}

fn outcome(run: &Run) -> String {
    match run.end() {
        None => "unfinished".to_owned(),
        Some(end) if end.failed > 0 => format!("finished, {} failed", end.failed),
        Some(_) => "finished".to_owned(),
    }
}

pub(super) async fn run(
    output: &Output,
    access: &CredentialAccess,
    moment: Moment,
    command: Command,
) -> Result<Report> {
    let prefix = match &command {
        Command::Ls { prefix, .. } => lists::prefix_of(prefix.clone()),
        // The slash keeps the backup of `website/` from counting for `web`.
        Command::Get { from, .. } => format!("{}/", from.to_string().trim_end_matches('/')),
        _ => String::new(),
    };
    let vault = open(output, access, moment, &prefix).await?;
    let report = read(output, &vault, command).await;
    vault.close().await;
    report.map_err(|failure| match failure.kind {
        ErrorKind::NotFound => failure.hint("`iono storage ls --at WHEN` shows what the vault had then"),
        _ => failure,
    })
}

/// Opens a past state of a vault. If a backup that concerns `prefix` was under way at a given time, the state before
/// that backup is opened, so that the user gets a whole one. A given commit is opened exactly.
async fn open(output: &Output, access: &CredentialAccess, moment: Moment, prefix: &str) -> Result<PastVault> {
    let vault = match moment {
        Moment::Time(unix_time) => {
            output.note(&format!("reading the vault as it was at {}", date(unix_time)));
            PastVault::open_whole(access, moment, prefix).await?
        }
        Moment::Commit(number) => {
            output.note(&format!("reading the vault as it was after commit {number}"));
            PastVault::open(access, moment).await?
        }
    };
    for warning in [vault.warning(), vault.gaps()].into_iter().flatten() {
        output.warn(warning);
    }
    if let Some(run) = vault.skipped_run() {
        output.warn(&format!(
            "the backup of {} that began at {} had not finished by then, so this is the state before it, after commit {}",
            view::printable_name(&run.folder),
            date(run.began_at),
            vault.commit()
        ));
    }
    warn_of_unfinished(output, &vault.runs(prefix).await?);
    Ok(vault)
}

/// Warns of each backup that had not finished in the state that is read.
pub(super) fn warn_of_unfinished(output: &Output, runs: &[Run]) {
    for run in runs.iter().filter(|run| !run.is_finished) {
        output.warn(&format!(
            "this state has only a part of the backup of {} that began at {}; `iono storage log` shows the finished ones",
            view::printable_name(&run.folder),
            date(run.began_at)
        ));
    }
}

async fn read(output: &Output, vault: &PastVault, command: Command) -> Result<Report> {
    let progress = |done, total| show_progress(output, done, total);
    let fetched = match command {
        Command::Ls { prefix, .. } => {
            return lists::objects(output, vault.entries(&lists::prefix_of(prefix))).await;
        }
        Command::Get { from, to, .. } if to == Path::new(STANDARD_STREAM) => {
            vault.get_into(&from, tokio::io::stdout(), &|_| {}).await?;
            return Ok(Report::streamed(0));
        }
        Command::Get { from, to, archive: true, .. } => vault.restore(&from, &to, &progress).await?,
        Command::Get { from, to, .. } => vault.get_path(&from, &to, &progress).await?,
        Command::Serve(args) => return serve::run(output, Arc::clone(vault.read_only()), &args).await,
        _ => unreachable!("only these commands have --at"),
    };
    Ok(view::transferred(output, "fetched", &fetched))
}
