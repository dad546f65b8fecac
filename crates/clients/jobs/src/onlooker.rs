//! Follows the log of a job without running it. An onlooker takes no lock, starts nothing, pays nothing and fetches
//! nothing, so any number of them can be beside the process that runs the job, also on other computers.
//!
//! While a process runs the job here, the log comes from the copies that this process writes. For a *detached* job, which
//! has leases and no process, it comes from the job's containers, its *nodes*. After a lease's end it comes from the
//! volume that the provider keeps. A *run* is one attempt at the job's task, and a node's *rank* is its number from 0.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::{Duration, Instant};

use iono_client::{Client, Error, ErrorContext as _, ErrorKind, Lease, Result};
use iono_tasks::Backoff;

use crate::description::Description;
use crate::event::{Observer, Stream};
use crate::follower_response::RunState;
use crate::log_copies::{self, LogCopies, LogId};
use crate::node::{Node, RunRequest};
use crate::outcome::is_missing;
use crate::status::JobStatus;
use crate::store::JobStore;
use crate::summary::JobState;
use crate::{billing, manifest, refresh};

/// How often the files are read that another process writes.
const FILE_INTERVAL: Duration = Duration::from_millis(250);
/// The pause between a node's looks for the end of its command. The node answers after five pauses, or at that end.
const NODE_PAUSE: Duration = Duration::from_millis(200);
/// The pause after a node has not answered.
const RECONNECT_DELAY: Duration = Duration::from_secs(2);
/// Between the end of a container and the close of its lease, a provider tells nothing about it.
const ENDING_TIMEOUT: Duration = Duration::from_secs(180);
const ENDING_RETRY: Backoff = Backoff::constant(Duration::from_secs(1)).attempts(90);

impl JobStore {
    /// Passes on what a job's command writes, from its start until it has ended, and returns the job's status then. The
    /// job stays as it is: one that is detached still has to be fetched. Of an array, this only waits for its process.
    pub async fn follow_log(&self, id: &str, client: &Client, observer: &dyn Observer) -> Result<JobStatus> {
        let job = self.description(id)?;
        let mut onlooker = Onlooker {
            client,
            job: &job,
            copies: LogCopies::in_logs(&self.logs_folder(&job.id)?),
            output: Output { observer, offsets: BTreeMap::new() },
            nodes: BTreeMap::new(),
        };
        loop {
            let status = self.status(&job.id)?;
            onlooker.read_copies();
            match status.summary.state {
                JobState::Running => tokio::time::sleep(FILE_INTERVAL).await,
                JobState::Detached if job.spec.array.is_none() => {
                    job.check_client(client).await?;
                    let may_have_more = onlooker.ask_nodes(&status).await?;
                    if !may_have_more {
                        return self.status_at_end(&job.id, client).await;
                    }
                }
                _ => return Ok(status),
            }
        }
    }

    /// The status of a job whose command does not run, as soon as its provider tells how that has ended.
    async fn status_at_end(&self, id: &str, client: &Client) -> Result<JobStatus> {
        let mut retries = ENDING_RETRY.start();
        loop {
            let mut status = self.status(id)?;
            let refreshed = status.refresh(client).await;
            let is_final = refreshed.is_ok() && !awaits_provider(&status);
            if is_final || !retries.wait().await {
                return refreshed.map(|()| status);
            }
        }
    }
}

/// Whether a detached job has started its command, and the provider has not told yet how that has ended.
fn awaits_provider(status: &JobStatus) -> bool {
    let is_end_unknown = status.summary.state == JobState::Detached && status.ended.is_none();
    let has_started = !status.attempts.is_empty() && !status.has_not_started();
    is_end_unknown && has_started
}

/// Reads one job's logs, from local copies and from its nodes.
struct Onlooker<'a> {
    client: &'a Client,
    job: &'a Description,
    copies: LogCopies,
    output: Output<'a>,
    /// The watched nodes, by run and by rank in the whole job.
    nodes: BTreeMap<(u64, u32), WatchedNode>,
}

/// Passes each byte of the logs on once.
struct Output<'a> {
    observer: &'a dyn Observer,
    /// How many bytes of each log the observer has got.
    offsets: BTreeMap<LogId, u64>,
}

impl Output<'_> {
    fn offset(&self, log: LogId) -> u64 {
        self.offsets.get(&log).copied().unwrap_or(0)
    }

    fn pass_on(&mut self, log: LogId, bytes: &[u8]) {
        if !bytes.is_empty() {
            *self.offsets.entry(log).or_default() += bytes.len() as u64;
            self.observer.output(log.rank, log.stream, bytes);
        }
    }

    /// A log that cannot be read is left out, as one is that cannot be written.
    fn pass_on_rest(&mut self, log: LogId, file: &Path) {
        let rest = log_copies::read_from(file, self.offset(log));
        self.pass_on(log, &rest.unwrap_or_default());
    }
}

impl Onlooker<'_> {
    fn read_copies(&mut self) {
        for log in self.copies.list() {
            self.output.pass_on_rest(log, &self.copies.path(log));
        }
    }

    /// Asks each node once for its new output. Returns whether one of them may have more.
    async fn ask_nodes(&mut self, status: &JobStatus) -> Result<bool> {
        let mut has_more = false;
        for (lease, attempt) in &status.attempts {
            for rank_in_lease in 0..status.replicas {
                let rank = self.job.spec.first_rank(attempt.task) + rank_in_lease;
                let node = self.nodes.entry((attempt.run, rank)).or_insert_with(|| WatchedNode {
                    lease: self.client.lease(*lease),
                    node: Node::onlooker(rank_in_lease),
                    run: attempt.run,
                    rank,
                    lease_ended_at: None,
                    is_read: false,
                });
                if !node.is_read {
                    node.is_read = node.read(self.client, self.job, &mut self.output).await?;
                }
                has_more |= !node.is_read;
            }
        }
        Ok(has_more)
    }
}

/// One attempt on one node.
struct WatchedNode {
    lease: Lease,
    node: Node,
    run: u64,
    /// The node's rank in the whole job.
    rank: u32,
    /// When this process first saw that the lease does not run.
    lease_ended_at: Option<Instant>,
    /// Whether its logs have been read to their end.
    is_read: bool,
}

impl WatchedNode {
    /// Passes on the node's new output. Returns whether that was the last.
    async fn read(&mut self, client: &Client, job: &Description, output: &mut Output<'_>) -> Result<bool> {
        let [stdout, stderr] = self.logs();
        // `task` and `leader` matter only to a request that starts a run, which an onlooker never does.
        let request = RunRequest {
            run: self.run,
            task: 0,
            rank: self.rank,
            leader: "none",
            stdout_offset: output.offset(stdout),
            stderr_offset: output.offset(stderr),
            pause: NODE_PAUSE,
        };
        if let Ok(answer) = self.node.look(&self.lease, request).await {
            output.pass_on(stdout, &answer.stdout);
            output.pass_on(stderr, &answer.stderr);
            return Ok(answer.state != RunState::Running);
        }
        // The node does not answer. If its lease has ended, the rest of its log is on the volume.
        let has_lease_ended = billing::is_running(client, self.lease.id()).await == Ok(false);
        if has_lease_ended {
            let ended_at = *self.lease_ended_at.get_or_insert_with(Instant::now);
            match self.read_kept_logs(job, output).await {
                Ok(()) => return Ok(true),
                Err(error) if ended_at.elapsed() > ENDING_TIMEOUT => return Err(error),
                Err(_) => {}
            }
        }
        tokio::time::sleep(RECONNECT_DELAY).await;
        Ok(false)
    }

    /// Reads the rest from the volume of the ended lease, unless somebody has fetched the job and that is deleted.
    async fn read_kept_logs(&mut self, job: &Description, output: &mut Output<'_>) -> Result<()> {
        match refresh::end_of_ended_lease(&self.lease).await? {
            Some(end) if end.are_outputs_gone => return Ok(()),
            // The provider names a deadline once it has stopped the lease, and the volume can be read.
            Some(end) if end.fetch_by.is_some() => {}
            _ => {
                let why =
                    format!("the provider has not stopped lease {}, or does not answer", self.lease.id());
                return Err(Error::new(ErrorKind::Provider, why));
            }
        }
        let folder = tempfile::tempdir().or_fail(ErrorKind::Setup, "cannot make a temporary folder")?;
        let from = manifest::file_path(self.node.rank, format!("/job/run-{}/.", self.run));
        if let Err(error) =
            self.lease.download_within(&from, folder.path(), manifest::volume_bytes(&job.spec)?).await
            && !is_missing(&error)
        {
            return Err(error);
        }
        for log in self.logs() {
            output.pass_on_rest(log, &folder.path().join(log.stream.name()));
        }
        Ok(())
    }

    fn logs(&self) -> [LogId; 2] {
        Stream::BOTH.map(|stream| LogId { run: self.run, rank: self.rank, stream })
    }
}
