//! `iono storage put` and `iono storage sync`.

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

pub(super) async fn run(
    context: &Context,
    vault: &Arc<Vault>,
    from: &Path,
    to: &ObjectName,
    options: UploadOptions,
    interval: Option<Duration>,
) -> Result<Report> {
    let output = &context.output;
    if interval.is_some() && !from.is_dir() {
        output.warn("--every has no effect, since only the backup of a folder has a schedule");
    }
    let progress = |done, total| show_progress(output, done, total);

    // Lifecycle rules are applied before the upload. After it, a rule could remove an old object whose file the upload
    // has just skipped as unchanged.
    if !options.is_dry_run {
        upkeep::expire(vault, output).await;
    }

    let input = Input::of(from);
    let uploaded = if from == Path::new(STANDARD_STREAM) {
        put_stdin(vault, to, &options).await?
    } else if input != Input::Stream {
        // Signals are awaited in a task of their own, since the upload blocks its task while it reads the folder.
        let signals = tokio::spawn(two_signals(output.clone(), options.clone()));
        let abort = signals.abort_handle();
        let uploaded = tokio::select! {
            uploaded = vault.back_up(from, to, &options, interval, &progress) => uploaded,
            _ = signals => return Ok(Report::streamed(INTERRUPTED_STATUS)),
        };
        abort.abort();
        uploaded?
    } else {
        // A pipe cannot be continued, so a signal may end the program at once.
        vault.upload(from, to, &options, &progress).await?
    };

    // The data is stored, so a signal may cut the upkeep short.
    if !options.is_dry_run && !uploaded.is_interrupted {
        tokio::select! {
            () = keep_up(vault, output, &uploaded) => {}
            () = wait_for_signal() => {}
        }
    }
    for warning in idle_options(input, &options, &uploaded) {
        output.warn(&warning);
    }
    Ok(report(output, &uploaded, &options))
}

/// The first signal stops the upload in order. This returns at the second.
async fn two_signals(output: Output, options: UploadOptions) {
    wait_for_signal().await;
    output.note("keeping what was sent; a second Ctrl-C ends this at once");
    options.stop.cancel();
    wait_for_signal().await;
}

async fn keep_up(vault: &Arc<Vault>, output: &Output, uploaded: &Uploaded) {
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
fn idle_options(input: Input, options: &UploadOptions, uploaded: &Uploaded) -> Vec<String> {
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
    let text = if options.is_dry_run { steps(uploaded) } else { summary(uploaded) };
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

fn steps(uploaded: &Uploaded) -> String {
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
    let removals = uploaded.steps.iter().filter(|step| matches!(step.action, Action::Remove)).count();
    if removals > uploaded.removed {
        removed += ", besides the marks of folders";
    }
    lines.push(format!("dry run: would send {sent}, and remove {removed}"));
    lines.join("\n")
}
