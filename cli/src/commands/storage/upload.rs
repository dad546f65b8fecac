//! `iono storage put` and `iono storage sync`: store a file, a folder or a stream in an open vault, and report what was
//! sent. `sync` also removes the objects for which the folder has no file.
//!
//! After an upload comes the vault's upkeep, which is its garbage collection.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use iono_client::size::format_bytes;
use iono_client::{Error, ErrorKind, Result};
use iono_storage::{Action, ObjectName, UploadOptions, Uploaded, Vault, Writer};

use super::progress::show_progress;
use super::upkeep;
use super::view::{count_of_objects, printable_name, warn_of_skipped};
use crate::args::storage::Upload;
use crate::commands::interrupt::{INTERRUPTED_STATUS, wait_for_signal};
use crate::context::Context;
use crate::output::{Output, Report};

/// The path that stands for stdin or stdout.
pub(super) const STANDARD_STREAM: &str = "-";

/// What an upload reads.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Input {
    Folder,
    File,
    /// Stdin, a pipe or a device.
    Stream,
}

impl Input {
    fn of(from: &Path) -> Self {
        if from == Path::new(STANDARD_STREAM) {
            Self::Stream
        } else if from.is_dir() {
            Self::Folder
        } else if from.is_file() {
            Self::File
        } else {
            Self::Stream
        }
    }
}

pub(super) fn options_of(context: &Context, args: Upload) -> UploadOptions {
    let mut options = UploadOptions::default();
    options.archive = args.archive;
    options.exclude = args.exclude;
    options.resends = args.resend;
    options.is_dry_run = context.global.dry_run;
    options
}

/// Uploads `from` under the name `to`. `interval` is the value of `--every`: how often a backup of the folder is expected.
pub(super) async fn run(
    context: &Context,
    vault: &Arc<Vault>,
    from: &Path,
    to: &ObjectName,
    options: UploadOptions,
    interval: Option<Duration>,
) -> Result<Report> {
    let output = &context.output;
    let is_missing = from != Path::new(STANDARD_STREAM) && !from.exists();
    if interval.is_some() && !from.is_dir() && !is_missing {
        output.warn("--every has no effect, since only the backup of a folder has a schedule");
    }
    let progress = |done, total| show_progress(output, done, total);

    // Lifecycle rules are applied before the upload. After it, a rule could remove an old object whose file the upload
    // has just skipped as unchanged.
    if !options.is_dry_run {
        upkeep::expire(vault, output).await;
    }

    let input = Input::of(from);
    let uploaded = match input {
        Input::Stream if from == Path::new(STANDARD_STREAM) => put_stdin(vault, to, &options).await?,
        // A pipe cannot be continued, so a signal may end the program at once.
        Input::Stream => vault.upload(from, to, &options, &progress).await?,
        Input::Folder | Input::File => {
            // Signals are awaited in a task of their own, since the upload blocks its task while it reads the folder.
            let second_signal = tokio::spawn(stop_at_first_signal(output.clone(), options.clone()));
            let signal_task = second_signal.abort_handle();
            let uploaded = tokio::select! {
                uploaded = vault.back_up(from, to, &options, interval, &progress) => uploaded,
                _ = second_signal => return Ok(Report::streamed(INTERRUPTED_STATUS)),
            };
            signal_task.abort();
            uploaded?
        }
    };

    // The data is stored, so a signal may cut the upkeep short.
    if !options.is_dry_run && !uploaded.is_interrupted {
        tokio::select! {
            () = do_upkeep(vault, output, &uploaded) => {}
            () = wait_for_signal() => {}
        }
    }
    for warning in warnings_of_unused_options(input, &options, &uploaded) {
        output.warn(&warning);
    }
    Ok(report(output, &uploaded, &options))
}

/// Tells the upload at the first signal to stop and keep what it has sent. Returns at the second signal.
async fn stop_at_first_signal(output: Output, options: UploadOptions) {
    wait_for_signal().await;
    output.note("keeping what was sent; a second Ctrl-C ends this at once");
    options.stop.cancel();
    wait_for_signal().await;
}

async fn do_upkeep(vault: &Arc<Vault>, output: &Output, uploaded: &Uploaded) {
    upkeep::collect_garbage(vault, output).await;
    if uploaded.removed > 0 {
        upkeep::compact(vault, output).await;
    }
}

async fn put_stdin(vault: &Arc<Vault>, name: &ObjectName, options: &UploadOptions) -> Result<Uploaded> {
    if options.removes_others || options.is_dry_run || options.archive {
        return Err(Error::new(ErrorKind::Usage, "sync, --archive and --dry-run need files, and not stdin"));
    }
    let mut writer = Writer::new(Arc::clone(vault)).await?;
    let bytes = writer.put(name.clone(), tokio::io::stdin(), &|_| {}).await?;
    writer.flush().await?;
    let mut uploaded = Uploaded::default();
    uploaded.stored.objects = 1;
    uploaded.stored.bytes = bytes;
    uploaded.sent_bytes = bytes;
    uploaded.unused_patterns = options.exclude.clone();
    Ok(uploaded)
}

/// A warning for each option that had no effect. A misspelt pattern would otherwise store what was meant to stay out.
fn warnings_of_unused_options(input: Input, options: &UploadOptions, uploaded: &Uploaded) -> Vec<String> {
    let why_unused = match input {
        Input::Folder => {
            "it has decided about no path; patterns begin at the folder, as in a .gitignore there"
        }
        Input::File | Input::Stream => "it applies only to the files in a folder",
    };
    let mut warnings = Vec::new();
    for pattern in &uploaded.unused_patterns {
        warnings.push(format!("--exclude {pattern:?} had no effect: {why_unused}"));
    }
    if input == Input::Stream && options.archive {
        warnings.push("--archive had no effect: a pipe or a device has only its content to store".to_owned());
    }
    if input == Input::Stream && options.resends {
        warnings.push("--resend had no effect: stdin, a pipe or a device is always sent".to_owned());
    }
    warnings
}

fn report(output: &Output, uploaded: &Uploaded, options: &UploadOptions) -> Report {
    warn_of_skipped(output, &uploaded.stored.skipped);
    for path in &uploaded.changed_meanwhile {
        output.warn(&format!("{path} has changed while it was read, so its object may mix two versions"));
    }
    for why in &uploaded.failed {
        output.warn(&format!("not stored: {why}"));
    }
    let mut status = 0;
    if !uploaded.failed.is_empty() {
        status = ErrorKind::Failed as u8;
    }
    if uploaded.not_removed > 0 {
        let objects = count_of_objects(uploaded.not_removed);
        output.warn(&format!("not removed, since not all files were stored: {objects}"));
    }
    if uploaded.is_interrupted {
        status = INTERRUPTED_STATUS;
        let next =
            if options.resends { "--resend begins anew each time" } else { "the same command continues" };
        output.warn(&format!("interrupted; {next}"));
    }
    let text = if options.is_dry_run { describe_dry_run(uploaded) } else { summary(uploaded) };
    Report { status, ..Report::new(uploaded, text) }
}

fn summary(uploaded: &Uploaded) -> String {
    let stored = &uploaded.stored;
    let mut clauses =
        vec![format!("stored {}, {}", count_of_objects(stored.objects), format_bytes(stored.bytes))];
    if uploaded.unchanged > 0 {
        clauses.push(format!("{} unchanged", uploaded.unchanged));
    }
    if uploaded.sent_bytes != stored.bytes {
        clauses.push(format!("sent {}", format_bytes(uploaded.sent_bytes)));
    }
    if uploaded.removed > 0 {
        clauses.push(format!("removed {}", uploaded.removed));
    }
    if !uploaded.failed.is_empty() {
        clauses.push(format!("{} failed", uploaded.failed.len()));
    }
    clauses.join("; ")
}

/// What a dry run would do: a line for each object, and the totals.
fn describe_dry_run(uploaded: &Uploaded) -> String {
    let mut lines = Vec::new();
    for step in &uploaded.steps {
        let action = match step.action {
            Action::Send => "send",
            Action::Update => "update",
            Action::Remove => "remove",
        };
        lines.push(format!("{action:6}  {}", printable_name(&step.name)));
    }
    let sent = format_bytes(uploaded.sent_bytes);
    let mut removed = count_of_objects(uploaded.removed);
    // `uploaded.removed` leaves out the empty objects that only stand for folders, though each has a step.
    let removals = uploaded.steps.iter().filter(|step| matches!(step.action, Action::Remove)).count();
    if removals > uploaded.removed {
        removed += ", besides the marks of folders";
    }
    lines.push(format!("dry run: would send {sent}, and remove {removed}"));
    lines.join("\n")
}
