//! Shows the progress of a job, and the output of its command.

use std::collections::BTreeSet;
use std::io::{IsTerminal as _, Write};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed};

use iono_client::{Client, Event, Level, Result};
use iono_jobs::{JobEvent, JobSpec, Observer, RunMode, RunOptions, Stream, Terminal};
use parking_lot::Mutex;
use tokio::sync::Notify;

use crate::context::Context;
use crate::output::Output;

/// Width of an array's progress bar, in characters.
const BAR_WIDTH: usize = 30;

/// Notified when the reader of this process's stdout has gone, as `head` does.
pub(super) static STDOUT_CLOSED: Notify = Notify::const_new();

#[derive(Clone)]
pub(super) struct JobProgress {
    output: Output,
    is_array: bool,
    /// Whether several nodes write output, so that each line needs its node's rank.
    has_ranks: bool,
    /// Whether the command has the terminal, where a spinner would disturb.
    is_hidden: Arc<AtomicBool>,
    /// Whether the user knows that the job deposits what its leases need.
    has_told_of_deposit: Arc<AtomicBool>,
    /// Whether the user knows that the job's orders leave some providers out.
    has_told_of_left_out: Arc<AtomicBool>,
    /// How many tenths of an array's tasks had ended at the last line of progress. It is used only if stderr is no
    /// terminal.
    logged_tenths: Arc<AtomicUsize>,
    /// The ranks and streams whose last output did not end with a line break.
    unfinished_lines: Arc<Mutex<BTreeSet<(u32, Stream)>>>,
}

impl JobProgress {
    pub(super) fn new(output: &Output, spec: &JobSpec) -> Self {
        Self {
            output: output.clone(),
            is_array: spec.array.is_some(),
            has_ranks: spec.nodes > 1,
            is_hidden: Arc::default(),
            has_told_of_deposit: Arc::default(),
            has_told_of_left_out: Arc::default(),
            logged_tenths: Arc::default(),
            unfinished_lines: Arc::default(),
        }
    }

    /// A client that says nothing of manifests and deployments, which the job takes care of.
    pub(super) async fn client(&self, context: &Context) -> Result<Client> {
        let progress = self.clone();
        context.client_with(move |event| progress.show_client_event(&event)).await
    }

    fn show_client_event(&self, event: &Event) {
        let is_shown = match (event, event.level()) {
            // The job has written the manifest, so the user can do nothing about its lines.
            (Event::ManifestWarning { .. }, _) => false,
            (Event::BuildingImage { .. } | Event::DockerOutput { .. } | Event::ReadingImage, _) => true,
            (Event::ImagePulled { .. } | Event::ImageSent { .. }, _) => true,
            (Event::OrderingAgain { .. }, _) => true,
            // In an array, the spinner shows the bar instead.
            (_, Level::Waiting) => !self.is_array,
            (Event::OnLightNode { .. } | Event::EndCanBeMarked { .. }, _) | (_, Level::Warning) => true,
            // An array deposits for many leases, and once is enough to hear of it.
            (Event::LargeDeposit { .. }, _) => !self.has_told_of_deposit.swap(true, Relaxed),
            (Event::ProvidersLeftOut { .. }, _) => !self.has_told_of_left_out.swap(true, Relaxed),
            _ => self.output.verbose,
        };
        if is_shown && let Some(text) = self.output.sentence(event) {
            self.show(event.level(), &text);
        }
    }

    pub(super) fn options(
        self,
        mode: RunMode,
        terminal: Option<Terminal>,
        budget: Option<String>,
    ) -> RunOptions {
        RunOptions { mode, observer: Box::new(self), terminal, budget, buckets: None }
    }

    /// Ends the spinner for good, since the job's command writes to the terminal. Returns the output for further
    /// messages.
    pub(super) fn hide(&self) -> Output {
        self.is_hidden.store(true, Relaxed);
        self.output.end_progress();
        self.output.clone()
    }

    fn show(&self, level: Level, text: &str) {
        match level {
            Level::Waiting if self.is_hidden.load(Relaxed) => {}
            Level::Done if self.is_hidden.load(Relaxed) => self.output.note(text),
            _ => self.output.show(level, text),
        }
    }

    fn show_array_progress(&self, ended: usize, total: usize, text: &str) {
        let total = total.max(1);
        let filled = "#".repeat(ended * BAR_WIDTH / total);
        self.show(Level::Waiting, &format!("[{filled:-<BAR_WIDTH$}] {text}"));
        if std::io::stderr().is_terminal() {
            return;
        }
        // A log has no spinner, so it gets a line for each tenth.
        let tenths = ended * 10 / total;
        let logged_before = self.logged_tenths.fetch_max(tenths, Relaxed);
        if logged_before < tenths {
            self.output.note(text);
        }
    }

    /// Puts the node's rank before each line that begins in these bytes.
    fn with_rank(&self, rank: u32, stream: Stream, bytes: &[u8]) -> Vec<u8> {
        let mut unfinished = self.unfinished_lines.lock();
        let mut text = Vec::new();
        for line in bytes.split_inclusive(|byte| *byte == b'\n') {
            let begins_line = unfinished.insert((rank, stream));
            if begins_line {
                text.extend(format!("[{rank}] ").bytes());
            }
            text.extend(line);
            if line.ends_with(b"\n") {
                unfinished.remove(&(rank, stream));
            }
        }
        text
    }
}

impl Observer for JobProgress {
    fn event(&self, event: JobEvent) {
        match &event {
            JobEvent::Progress { done, failed, total, .. } if self.is_array => {
                self.show_array_progress(done + failed, *total, &event.to_string());
            }
            JobEvent::Progress { .. } => {}
            // The exit status of iono already tells that the only command has failed.
            JobEvent::TaskFailed { result, is_retried: false, .. }
                if !self.is_array && result.error.is_none() => {}
            _ => self.show(event.level(), &event.to_string()),
        }
    }

    /// Passes on what the job's command writes. With `--json`, stdout has the result alone.
    fn output(&self, rank: u32, stream: Stream, bytes: &[u8]) {
        self.hide();
        let bytes = if self.has_ranks { &self.with_rank(rank, stream, bytes) } else { bytes };
        let is_for_stdout = stream == Stream::Stdout && !self.output.json;
        let written = tokio::task::block_in_place(|| {
            if is_for_stdout {
                write_now(std::io::stdout().lock(), bytes)
            } else {
                write_now(std::io::stderr().lock(), bytes)
            }
        });
        if is_for_stdout && written.is_err_and(|error| error.kind() == std::io::ErrorKind::BrokenPipe) {
            STDOUT_CLOSED.notify_one();
        }
    }
}

fn write_now(mut stream: impl Write, bytes: &[u8]) -> std::io::Result<()> {
    stream.write_all(bytes)?;
    stream.flush()
}
