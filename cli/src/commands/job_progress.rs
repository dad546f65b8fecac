//! Shows the progress of a job, and the output of its command.

use std::collections::BTreeSet;
use std::io::IsTerminal as _;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed};

use iono_client::{Client, Event, Level, Result};
use iono_jobs::{JobEvent, JobSpec, Observer, RunMode, RunOptions, Stream, Terminal};
use parking_lot::Mutex;

use crate::context::Context;
use crate::output::Output;

const BAR_WIDTH: usize = 30;

#[derive(Clone)]
pub(super) struct JobProgress {
    output: Output,
    is_array: bool,
    has_ranks: bool,
    /// Whether the command has the terminal, where a spinner would disturb.
    is_hidden: Arc<AtomicBool>,
    logged_tenths: Arc<AtomicUsize>,
    unfinished_lines: Arc<Mutex<BTreeSet<(u32, Stream)>>>,
}

impl JobProgress {
    pub(super) fn new(output: &Output, spec: &JobSpec) -> Self {
        let (is_array, has_ranks) = (spec.array.is_some(), spec.nodes > 1);
        Self {
            output: output.clone(),
            is_array,
            has_ranks,
            is_hidden: Arc::default(),
            logged_tenths: Arc::default(),
            unfinished_lines: Arc::default(),
        }
    }

    /// A client that says nothing of manifests and deployments, which the job takes care of.
    pub(super) async fn client(&self, context: &Context) -> Result<Client> {
        let progress = self.clone();
        let on_event = move |event: Event| match (&event, event.level()) {
            (Event::ManifestWarning { .. }, _) => {}
            (Event::Depositing { .. } | Event::OnLightNode { .. }, _) | (_, Level::Warning) => {
                progress.output.event(&event)
            }
            (_, Level::Waiting) if !progress.is_array => progress.show(Level::Waiting, &event.to_string()),
            _ => {}
        };
        context.client_with(on_event).await
    }

    pub(super) fn options(
        self,
        mode: RunMode,
        terminal: Option<Terminal>,
        budget: Option<String>,
    ) -> RunOptions {
        RunOptions { mode, observer: Box::new(self), terminal, budget, buckets: None }
    }

    /// Ends the spinner for good.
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

    /// Each line after its node's rank.
    fn with_rank(&self, rank: u32, stream: Stream, bytes: &[u8]) -> Vec<u8> {
        let (mut unfinished, mut text) = (self.unfinished_lines.lock(), Vec::new());
        for line in bytes.split_inclusive(|byte| *byte == b'\n') {
            if unfinished.insert((rank, stream)) {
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
                let filled = "#".repeat((done + failed) * BAR_WIDTH / total.max(&1));
                self.show(Level::Waiting, &format!("[{filled:-<BAR_WIDTH$}] {event}"));
                // A log gets a line for each tenth.
                let tenths = (done + failed) * 10 / total.max(&1);
                if !std::io::stderr().is_terminal() && self.logged_tenths.fetch_max(tenths, Relaxed) < tenths
                {
                    self.output.note(&event.to_string());
                }
            }
            JobEvent::Progress { .. } => {}
            // The exit code tells.
            JobEvent::TaskFailed { result, is_retried: false, .. }
                if !self.is_array && result.error.is_none() => {}
            _ => self.show(event.level(), &event.to_string()),
        }
    }

    /// With `--json`, stdout has the result alone. A reader that has gone does not end the job.
    fn output(&self, rank: u32, stream: Stream, bytes: &[u8]) {
        self.hide();
        let bytes = if self.has_ranks { &self.with_rank(rank, stream, bytes) } else { bytes };
        let write = |to: &mut dyn std::io::Write| to.write_all(bytes).and_then(|()| to.flush());
        drop(tokio::task::block_in_place(|| match stream {
            Stream::Stdout if !self.output.json => write(&mut std::io::stdout().lock()),
            _ => write(&mut std::io::stderr().lock()),
        }));
    }
}
