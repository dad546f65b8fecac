//! Brings a task's checkpoint to its nodes before it starts, and from the first node while it runs and when it has ended.
//!
//! A *checkpoint* is a folder in which the command keeps its progress. A *run* is one attempt at a task, and its *nodes*
//! are containers, numbered by *rank* from 0. While the command runs, `snapshot.sh` copies the folder within the first
//! node. That *snapshot* is downloaded, and becomes a numbered *copy* in the task's `CheckpointStore` on this machine.

use std::convert::Infallible;
use std::path::PathBuf;
use std::time::{Duration, SystemTime};

use iono_client::{Error, ErrorContext as _, ErrorKind, Lease, Result};

use crate::causes::Ending;
use crate::checkpoint::Checkpoint;
use crate::checkpoint_store::CheckpointStore;
use crate::context::Context;
use crate::event::JobEvent;
use crate::job::Job;
use crate::journal::Attempt;
use crate::manifest::file_path;
use crate::options::RunMode;
use crate::outcome::is_missing;
use crate::scripts::{self, shell_command};
use crate::task_range::JOIN_TASK;
use crate::{merge, node, outputs, peek};

/// From where `runner.sh` takes the checkpoint of the next run.
const RESTORE_FOLDER: &str = "/job/restore";
/// Enough to copy hundreds of gigabytes within a node.
const SNAPSHOT_TIMEOUT: Duration = Duration::from_secs(iono_time::HOUR);
/// The rank of the node whose checkpoint is saved.
const FIRST_NODE: u32 = 0;
const CLOCK_CHECK_INTERVAL: Duration = Duration::from_millis(250);
const UNWRITABLE: &str = "cannot write the checkpoint into the job's folder";

/// The saved copies of the checkpoint of an attempt's task. A check, which repeats a finished task at another provider,
/// has to do all the work again, so it has none. Neither has the join, the last task of an array.
fn store_of(context: &Context, attempt: Attempt) -> Option<CheckpointStore> {
    if attempt.is_check || attempt.task == JOIN_TASK {
        return None;
    }

    // In a spread job each node is a task whose number is its rank. All of them use the store of task 0.
    // In any other job the first rank is 0, so each task has its own store.
    let first_rank = context.spec().first_rank(attempt.task);
    CheckpointStore::of(&context.job, attempt.task - first_rank)
}

/// Whether a task loses little if its provider, which has been silent for too long, is given up.
pub(crate) fn has_recent_copy(context: &Context, task: u32) -> bool {
    let Some(checkpoint) = &context.settings().checkpoint else { return false };
    let provider_timeout = Duration::from_secs(context.spec().provider_timeout.into());
    let age = CheckpointStore::of(&context.job, task).and_then(|store| store.age());
    age.is_some_and(|age| checkpoint.is_recent_at_timeout(age, provider_timeout))
}

/// Tells the tenant what is saved when, before anything is rented.
pub(crate) fn announce(context: &Context) {
    let Some(checkpoint) = &context.settings().checkpoint else { return };
    match context.options.mode {
        RunMode::Fetch => return,
        RunMode::Detach => context.emit(JobEvent::CheckpointStaysRemote { job: context.job.id().to_owned() }),
        RunMode::Finish => {
            context.emit(JobEvent::CheckpointInterval { seconds: checkpoint.interval_seconds })
        }
    }
    if context.spec().nodes > 1 {
        context.emit(JobEvent::CheckpointOfFirstNode);
    }
}

/// Sends the checkpoint, if the task has one, and lets the run start on this node.
pub(crate) async fn restore(context: &Context, lease: &Lease, attempt: Attempt, rank: u32) -> Result<()> {
    node::run_command(lease, rank, shell_command(&format!("rm -rf {RESTORE_FOLDER} /job/restored-*")))
        .await?;
    if let Some(store) = store_of(context, attempt)
        && let Some(folder) = store.starting_point()
    {
        let target = file_path(rank, RESTORE_FOLDER);
        let uploaded = lease
            .upload_filtered(&folder, &target, |path| !path.file_name().is_some_and(merge::is_own))
            .await;
        // The run has not started, so this holds after a failed upload too.
        store.mark_up_to_date(SystemTime::now()).or_fail(ErrorKind::Setup, UNWRITABLE)?;
        uploaded?;
        // If run 0 finds a checkpoint, this job has not written it. It may be from another experiment, so the tenant
        // gets a warning.
        match (rank, attempt.run) {
            (0, 0) => context.emit(JobEvent::CheckpointFound { folder }),
            (0, _) => context.emit(JobEvent::CheckpointRestored { folder }),
            _ => {}
        }
    }
    // Creates the empty file for which the node's script waits before it starts this run.
    node::run_command(lease, rank, shell_command(&format!("true >/job/restored-{}", attempt.run))).await
}

/// After a run: delivers the checkpoints. The copies stay even if the job is done, which only its provider has said.
pub(crate) async fn finish(context: &Context) -> Result<()> {
    let job = &context.job;
    for folder in deliver(job).await? {
        context.emit(JobEvent::Replaced { folder });
    }
    Ok(())
}

/// Gives the tenant's folder the checkpoints that were saved. Returns the folders with the files that they replace.
pub(crate) async fn deliver(job: &Job) -> Result<Vec<PathBuf>> {
    let mut replaced = Vec::new();
    let Some(checkpoint) = &job.settings().checkpoint else { return Ok(replaced) };
    for store in job.undelivered_checkpoints() {
        let id = job.id().to_owned();
        let delivered = tokio::task::spawn_blocking(move || store.deliver(&id)).await;
        let doing = format!("cannot write the checkpoint into {}", checkpoint.folder.local.display());
        let hint = format!("the job keeps it in {}", job.checkpoints().display());
        let delivered = delivered.or_fail(ErrorKind::Failed, "interrupted")?;
        replaced.extend(delivered.or_fail(ErrorKind::Setup, doing).map_err(|error| error.hint(hint))?);
    }
    Ok(replaced)
}

/// Saves the checkpoint of one attempt.
pub(crate) struct Saver<'a> {
    context: &'a Context,
    checkpoint: &'a Checkpoint,
    lease: Lease,
    run: u64,
    store: CheckpointStore,
    /// What `snapshot.sh` has called the latest copy.
    version: Option<String>,
}

impl<'a> Saver<'a> {
    /// `None` if nothing is saved of this attempt.
    pub(crate) fn new(context: &'a Context, lease: &Lease, attempt: Attempt) -> Option<Self> {
        if context.spec().first_rank(attempt.task) != 0 {
            return None;
        }
        Some(Self {
            context,
            checkpoint: context.settings().checkpoint.as_ref()?,
            lease: lease.clone(),
            run: attempt.run,
            store: store_of(context, attempt)?,
            version: None,
        })
    }

    /// Saves the checkpoint again and again until it is cancelled, which may happen at any time. It starts at once, since
    /// the task may have run for long without a client.
    pub(crate) async fn save_at_intervals(&mut self) -> Infallible {
        let mut is_first = true;
        let mut reported_kind = None;
        loop {
            let start = SystemTime::now();
            let failure = self.save_snapshot().await.err();
            let pause = self.checkpoint.pause_after(failure.as_ref().map(|error| error.kind));
            // A failure of the first saving is reported only if the command causes it: the task may have only just
            // begun, or have ended, which the worker reports.
            let reportable = failure.filter(|error| !is_first || error.kind == ErrorKind::Workload);
            let kind = reportable.as_ref().map(|error| error.kind);
            // A failure of the same kind as the last one is not repeated.
            if let Some(error) = reportable
                && kind != reported_kind
            {
                self.report_not_saved(error);
            }
            reported_kind = kind;
            is_first = false;
            // A timer stands still while a laptop sleeps, but the task does not. So the pause is measured by the wall clock.
            while start.elapsed().is_ok_and(|elapsed| elapsed < pause) {
                tokio::time::sleep(CLOCK_CHECK_INTERVAL).await;
            }
        }
    }

    fn report_not_saved(&self, error: Error) {
        let age_seconds = self.store.age().map(|age| age.as_secs());
        self.context.emit(JobEvent::CheckpointNotSaved { lease: self.lease.id(), error, age_seconds });
    }

    /// Has the first node take a snapshot, and downloads it unless the folder is the same as in the latest copy.
    async fn save_snapshot(&mut self) -> Result<()> {
        // The script of a killed client may still write into its own folder.
        let label = format!("snapshot-{:08x}", rand::random::<u32>());
        let snapshot = format!("/job/{label}");
        let command = scripts::snapshot(self.run, &snapshot, self.version.as_deref().unwrap_or("none"));
        let answer = node::answer_of(&self.lease, FIRST_NODE, command, SNAPSHOT_TIMEOUT).await?;
        let copied_at = SystemTime::now();
        // The script answers "idle" if the command does not run, "empty" if the checkpoint has no files, "unchanged" if it
        // still has the version of the latest copy, and "copied VERSION" if the snapshot is ready.
        match answer.as_str() {
            "idle" => return Ok(()),
            "empty" => {
                let why =
                    format!("the command has written nothing into {} yet", self.checkpoint.folder.remote);
                return Err(Error::new(ErrorKind::Usage, why));
            }
            "unchanged" => {}
            other => {
                let version = other.strip_prefix("copied ").ok_or_else(|| snapshot_failure(other))?;
                let saved = self.fetch_snapshot(&snapshot, &label).await;
                self.store.prune();
                drop(
                    node::run_command(&self.lease, FIRST_NODE, shell_command(&format!("rm -rf {snapshot}")))
                        .await,
                );
                saved?;
                self.version = Some(version.to_owned());
            }
        }
        self.store.mark_up_to_date(copied_at).or_fail(ErrorKind::Setup, UNWRITABLE)
    }

    /// Downloads a snapshot, and adds it to the store if it was still there at the end.
    async fn fetch_snapshot(&self, snapshot: &str, label: &str) -> Result<()> {
        let download = self.download(&format!("{snapshot}/files"), label).await?;
        // The snapshot of another client removes this one, and the download may then lack files.
        peek::script_output(&self.lease, FIRST_NODE, &format!("[ -e {snapshot}/copied ]")).await?;
        self.add(&download).map(drop)
    }

    /// Saves the folder as the run has left it. Earlier copies stay, since this one may not be usable.
    pub(crate) async fn save_at_end(&self, ending: Ending) -> Result<()> {
        if self.comes_with_outputs(ending) || !self.checkpoint.is_saved_after(ending, self.store.age()) {
            return Ok(());
        }
        let download = match self.download(&self.checkpoint.folder.remote, &format!("run-{}", self.run)).await
        {
            Err(error) if is_missing(&error) => return Ok(()),
            download => download?,
        };
        if let Some(folder) = self.add(&download)?
            && ending.is_abrupt()
        {
            self.context.emit(JobEvent::CheckpointInDoubt { folder });
        }
        Ok(())
    }

    /// Keeps an older copy from replacing a checkpoint that has come with the outputs.
    pub(crate) fn outputs_arrived(&self, ending: Ending) -> Result<()> {
        if self.comes_with_outputs(ending) {
            self.store.mark_delivered().or_fail(ErrorKind::Setup, UNWRITABLE)?;
        }
        Ok(())
    }

    /// Whether the checkpoint arrives as a part of the task's outputs, and needs no download of its own.
    fn comes_with_outputs(&self, ending: Ending) -> bool {
        ending.is_success() && self.checkpoint.is_in_outputs(self.context.spec())
    }

    async fn download(&self, remote_folder: &str, label: &str) -> Result<Download> {
        let context = self.context;
        let folder = self.store.download(label);
        std::fs::create_dir_all(&folder).or_fail(ErrorKind::Setup, UNWRITABLE)?;
        let from = file_path(FIRST_NODE, format!("{remote_folder}/."));
        let copied = self.lease.download_within(&from, &folder, context.volume_bytes).await?;
        for name in copied.left_out {
            context.emit(JobEvent::LeftOut { name });
        }
        outputs::sync(&folder, None).await.or_fail(ErrorKind::Setup, UNWRITABLE)?;
        Ok(Download { folder, bytes: copied.bytes })
    }

    /// Makes a download the store's newest copy. Returns its place, unless the download has no files.
    fn add(&self, download: &Download) -> Result<Option<PathBuf>> {
        let copy = self.store.add(&download.folder).or_fail(ErrorKind::Setup, UNWRITABLE)?;
        if copy.is_some() && self.context.spec().array.is_none() {
            self.context.emit(JobEvent::CheckpointSaved { bytes: download.bytes });
        }
        Ok(copy)
    }
}

/// A checkpoint that is on this machine's disk, and does not count as a copy yet.
struct Download {
    folder: PathBuf,
    bytes: u64,
}

/// The error for an answer of `snapshot.sh` that says that it has made no snapshot.
fn snapshot_failure(answer: &str) -> Error {
    let why = match answer {
        "busy" => {
            "the program writes there all the time; let it close its files, and keep its logs elsewhere"
        }
        "full" => "the disk needs twice its size free; raise --disk, or keep fewer files there",
        _ => return Error::new(ErrorKind::Provider, "the container has not copied it"),
    };
    Error::new(ErrorKind::Workload, why)
}
