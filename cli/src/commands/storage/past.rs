//! `iono storage log`, `ls --at` and `get --at`.

use std::path::Path;

use iono_client::{ErrorKind, Result};
use iono_storage::{CredentialAccess, LogEntry, Moment, PastVault};

use super::progress::show_progress;
use super::upload::STANDARD_STREAM;
use super::{lists, view};
use crate::args::storage::StorageCommand as Command;
use crate::commands::text::{date, or_dash};
use crate::output::{Output, Report, table};

pub(super) async fn log(output: &Output, access: &CredentialAccess, limit: usize) -> Result<Report> {
    let entries = PastVault::log(access, limit).await?;
    if entries.is_empty() {
        output.note("the journal has no changes of objects");
        return Ok(Report::new(&entries, ""));
    }
    Ok(Report::new(
        &entries,
        table(&["COMMIT", "TIME", "WRITTEN", "REMOVED", "SUCH AS"], entries.iter().map(log_row)),
    ))
}

fn log_row(entry: &LogEntry) -> Vec<String> {
    vec![
        entry.commit.to_string(),
        or_dash(entry.time.map(date)),
        entry.written.to_string(),
        entry.removed.to_string(),
        entry.name.as_ref().map_or_else(|| "(unreadable)".to_owned(), view::printable_name),
    ]
}

pub(super) async fn run(
    output: &Output,
    access: &CredentialAccess,
    moment: Moment,
    command: Command,
) -> Result<Report> {
    let when = match moment {
        Moment::Time(unix_time) => format!("at {}", date(unix_time)),
        Moment::Commit(number) => format!("after commit {number}"),
    };
    output.note(&format!("reading the vault as it was {when}"));
    let vault = PastVault::open(access, moment).await?;
    for warning in [vault.warning(), vault.gaps()].into_iter().flatten() {
        output.warn(warning);
    }
    let report = read(output, &vault, command).await;
    vault.close().await;
    report.map_err(|failure| match failure.kind {
        ErrorKind::NotFound => failure.hint("`iono storage ls --at WHEN` shows what the vault had then"),
        ErrorKind::Provider if vault.gaps().is_some() => failure.hint(
            "if `iono storage status` shows the holders as healthy, that data is gone; try a later time",
        ),
        _ => failure,
    })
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
        _ => unreachable!("only these two commands have --at"),
    };
    Ok(view::transferred(output, "fetched", &fetched))
}
