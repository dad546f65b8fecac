//! Runs one task after the other on a lease: it follows each to its end, and fetches its outputs.

use std::net::IpAddr;
use std::time::{Duration, Instant};

use futures::future::try_join_all;
use iono_client::network::NetworkRequest;
use iono_client::{Error, ErrorKind, Lease, Result};
use tokio::task::JoinSet;

use crate::answer::RunState;
use crate::context::Context;
use crate::event::{JobEvent, Stream};
use crate::journal::{Attempt, Rental, TaskResult};
use crate::manifest::SERVICE;
use crate::node::{Interruption, Node, Request, RunRequest};
use crate::options::{RunMode, Terminal};
use crate::outcome::{self, FetchFailure, Outcome};
use crate::progress::{Exit, Progress};
use crate::task_log::TaskLog;
use crate::task_range::JOIN_TASK;
use crate::{ended, inputs, outputs, payment, scripts};

/// A node looks for a task's end after pauses of its running time divided by this, so a short task is not delayed.
const PAUSE_DIVISOR: u32 = 50;
const MIN_PAUSE: Duration = Duration::from_millis(20);
const MAX_PAUSE: Duration = Duration::from_millis(100);

/// A lease that is ready for tasks. Its async methods take `&mut self`, since its shell sessions are not `Sync`.
pub(crate) struct Worker {
    /// The index of its rental.
    pub(crate) index: usize,
    pub(crate) provider: u32,
    lease: Lease,
    nodes: Vec<Node>,
    port_forwards: JoinSet<()>,
}

/// How following a task has ended, if nothing interrupted it.
enum Followed {
    Exited(Exit),
    /// The task runs, and the job detaches from it.
    Detached,
}

/// A task that is over, and whose outputs are not fetched yet.
struct EndedTask {
    result: TaskResult,
    /// The nodes that may have outputs.
    ranks: Vec<u32>,
    has_lease_ended: bool,
}

impl Worker {
    pub(crate) fn new(context: &Context, rental: &Rental) -> Self {
        Self {
            index: rental.index,
            provider: rental.provider,
            lease: context.client.lease(rental.order.unwrap_or_default()),
            nodes: (0..context.spec().replicas()).map(Node::new).collect(),
            port_forwards: JoinSet::new(),
        }
    }

    pub(crate) fn lease_id(&self) -> u64 {
        self.lease.id()
    }

    /// Starts an attempt, or follows it if it runs already. An error ends the job.
    pub(crate) async fn run(&mut self, context: &Context, attempt: Attempt) -> Result<Outcome> {
        let outcome = self.run_attempt(context, attempt).await?;
        if outcome.lacks_result() {
            self.lease.suggest_mark().await;
        }
        Ok(outcome)
    }

    async fn run_attempt(&mut self, context: &Context, attempt: Attempt) -> Result<Outcome> {
        let runs_once = context.spec().runs_once;
        let mut log = TaskLog::new(context, attempt);
        let mut result = TaskResult { task: attempt.task, provider: self.provider, ..TaskResult::default() };

        let following = self.prepare_and_follow(context, attempt, &mut log);
        let Some(followed) = context.stop.run_until_cancelled(following).await else {
            return Ok(self.fetch_from_stopped_task(context, attempt, log, result).await);
        };
        let is_over = matches!(followed, Ok(Followed::Exited(_)) | Err(Interruption::LeaseEnded));
        if runs_once
            && is_over
            && let Err(error) = ended::wait_for_volumes(context, &self.lease).await
        {
            return Ok(Outcome::Unfetched(error));
        }

        let task = match followed {
            Ok(Followed::Detached) => return Ok(Outcome::Detached),
            Ok(Followed::Exited(exit)) => {
                result.exit_code = Some(exit.code);
                result.error = exit.error;
                EndedTask { result, ranks: exit.ranks_with_outputs, has_lease_ended: runs_once }
            }
            Err(Interruption::LeaseEnded) => {
                result.exit_code = match ended::exit_code(context, &self.lease, attempt, &mut log).await {
                    Ok(code) => code,
                    Err(error) if runs_once => return Ok(Outcome::Unfetched(error)),
                    Err(_) => None,
                };
                if result.exit_code.is_none() {
                    result.error = Some(format!("lease {} ended before it", self.lease.id()));
                }
                EndedTask { result, ranks: self.all_ranks(), has_lease_ended: true }
            }
            Err(Interruption::DiskFull) => {
                result.error =
                    Some(format!("earlier tasks have filled the disk of lease {}", self.lease.id()));
                return Ok(Outcome::LeaseEnded(result));
            }
            // The image is at fault, so no other lease would do better.
            Err(Interruption::Failed(error)) if error.kind == ErrorKind::Workload => return Err(error),
            Err(Interruption::Failed(error)) => return Ok(self.provider_failed(context, result, error)),
        };
        Ok(self.fetch_from_ended_task(context, attempt, log, task).await)
    }

    fn all_ranks(&self) -> Vec<u32> {
        self.nodes.iter().map(|node| node.rank).collect()
    }

    /// Fetches what a single task has written so far, which may be checkpoints. An array wants only whole outputs.
    async fn fetch_from_stopped_task(
        &mut self,
        context: &Context,
        attempt: Attempt,
        log: TaskLog<'_>,
        mut result: TaskResult,
    ) -> Outcome {
        let spec = context.spec();
        let ranks = if spec.array.is_some() { Vec::new() } else { self.all_ranks() };
        match outputs::fetch(context, &self.lease, &ranks, attempt, log.stdout_hash, &mut result).await {
            Err(error) if outcome::keeps_stopped_lease(&error, spec.runs_once) => Outcome::Unfetched(error),
            _ => Outcome::Stopped,
        }
    }

    async fn fetch_from_ended_task(
        &mut self,
        context: &Context,
        attempt: Attempt,
        log: TaskLog<'_>,
        task: EndedTask,
    ) -> Outcome {
        let EndedTask { mut result, ranks, has_lease_ended } = task;
        let is_array = context.spec().array.is_some();
        // Of the nodes of a spread job, only the first is expected to write outputs.
        let lacks_outputs = !is_array && attempt.task == 0 && ranks.is_empty();
        if lacks_outputs && let Some(output) = &context.spec().output {
            context.emit(JobEvent::NoOutputs { folder: output.remote.clone() });
        }
        // A single task's outputs are wanted also after a failure, since they may be checkpoints.
        if result.is_success() || !is_array {
            let fetched =
                outputs::fetch(context, &self.lease, &ranks, attempt, log.stdout_hash, &mut result).await;
            if let Err(error) = fetched {
                match FetchFailure::of(&error, is_array) {
                    FetchFailure::TaskFailed => {
                        result.error.get_or_insert(format!("no outputs: {error}"));
                    }
                    FetchFailure::ProviderFailed => return self.provider_failed(context, result, error),
                    FetchFailure::KeepLease => return Outcome::Unfetched(error),
                }
            }
        }
        if has_lease_ended { Outcome::LeaseEnded(result) } else { Outcome::LeaseUsable(result) }
    }

    fn provider_failed(&self, context: &Context, result: TaskResult, error: Error) -> Outcome {
        if !outcome::may_abandon_lease(context.spec(), context.options.mode) {
            return Outcome::Unfetched(error);
        }
        let error = Some(format!("lease {} is given up: {error}", self.lease.id()));
        Outcome::ProviderFailed(TaskResult { exit_code: None, error, ..result })
    }

    async fn prepare_and_follow(
        &mut self,
        context: &Context,
        attempt: Attempt,
        log: &mut TaskLog<'_>,
    ) -> Result<Followed, Interruption> {
        if context.spec().first_rank(attempt.task) == 0 {
            self.forward_ports(context).await;
        }
        if attempt.task == JOIN_TASK {
            inputs::upload_parts(&self.lease, context.spec()).await.map_err(Interruption::Failed)?;
        }
        match &context.options.terminal {
            Some(terminal) => self.interact(context, terminal).await.map(Followed::Exited),
            None => self.follow(context, attempt, log).await,
        }
    }

    /// Forwards the job's ports to the first node, unless an earlier attempt has done so.
    async fn forward_ports(&mut self, context: &Context) {
        if !self.port_forwards.is_empty() {
            return;
        }
        for &(local_port, remote_port) in &context.spec().ports {
            let forward = async {
                let replica = self.lease.replica(Some(SERVICE), Some(0)).await?;
                replica.forward(local_port, remote_port).await
            };
            match forward.await {
                Ok(forward) => {
                    context.emit(JobEvent::Forwarding { local_port: forward.local_port(), remote_port });
                    self.port_forwards.spawn(forward.run());
                }
                Err(error) => context.emit(JobEvent::NotForwarded { remote_port, error }),
            }
        }
    }

    /// Runs the command on the first node at the tenant's terminal.
    async fn interact(&mut self, context: &Context, terminal: &Terminal) -> Result<Exit, Interruption> {
        let session = async {
            let replica = self.lease.replica(Some(SERVICE), Some(0)).await?;
            terminal(replica, scripts::interactive(&context.spec().command)).await
        };
        let error = match session.await {
            Ok(code) => return Ok(Exit { code, error: None, ranks_with_outputs: vec![0] }),
            Err(error) => error,
        };
        if payment::seconds_left(&context.client, self.lease.id()).await == Ok(0) {
            return Err(Interruption::LeaseEnded);
        }
        // The command has ended with its connection, and its outputs may still be fetched.
        Ok(Exit { code: u8::MAX, error: Some(error.message), ranks_with_outputs: vec![0] })
    }

    /// Asks all nodes again and again until the task has ended on each, or has started if the job detaches.
    async fn follow(
        &mut self,
        context: &Context,
        attempt: Attempt,
        log: &mut TaskLog<'_>,
    ) -> Result<Followed, Interruption> {
        let leader = self.leader_address(context).await?;
        let start = Instant::now();
        let first_rank = context.spec().first_rank(attempt.task);
        let detaches = context.options.mode == RunMode::Detach;
        let mut progress = Progress::new(self.nodes.len());
        loop {
            let pause = (start.elapsed() / PAUSE_DIVISOR).clamp(MIN_PAUSE, MAX_PAUSE);
            let mut questions = Vec::new();
            for node in &mut self.nodes {
                let request = Request::Run(RunRequest {
                    run: attempt.run,
                    // The tasks of a spread job are its ranks, and to the command they are all task 0.
                    task: attempt.task - first_rank,
                    rank: first_rank + node.rank,
                    leader: &leader,
                    stdout_offset: log.offset(node.rank, Stream::Stdout),
                    stderr_offset: log.offset(node.rank, Stream::Stderr),
                    pause,
                });
                questions.push(node.ask(context, &self.lease, request));
            }
            for (rank, answer) in (0..).zip(try_join_all(questions).await?) {
                if answer.state == RunState::DiskFull {
                    return Err(Interruption::DiskFull);
                }
                progress.node_answered(rank, answer.state);
                if !detaches {
                    log.write(rank, Stream::Stdout, &answer.stdout);
                    log.write(rank, Stream::Stderr, &answer.stderr);
                }
            }

            if detaches && progress.has_started() {
                return Ok(Followed::Detached);
            }
            if let Some(exit) = progress.exit() {
                return Ok(Followed::Exited(exit));
            }
            if progress.must_stop(start.elapsed(), context.spec().timeout) {
                // A restart of the containers kills the task. If it fails, the task is soon found to be stuck.
                drop(self.lease.restart(None).await);
                progress.stopped(start.elapsed());
            }
            if let Some(why) = progress.stuck(start.elapsed()) {
                return Err(Interruption::Failed(Error::new(ErrorKind::Provider, why)));
            }
        }
    }

    /// Where the other nodes reach the one of rank 0: its address, or its host name if it tells none.
    async fn leader_address(&mut self, context: &Context) -> Result<String, Interruption> {
        if context.spec().is_spread {
            return Ok(NetworkRequest::address(0, 1).to_string());
        }
        if self.nodes.len() < 2 {
            return Ok("127.0.0.1".to_owned());
        }
        let answer = self.nodes[0].ask(context, &self.lease, Request::Address).await?;
        let addresses = String::from_utf8(answer.stdout).unwrap_or_default();
        let is_reachable = |word: &&str| word.parse::<IpAddr>().is_ok_and(|address| !address.is_loopback());
        Ok(match addresses.split_whitespace().find(is_reachable) {
            Some(address) => address.to_owned(),
            None => format!("{SERVICE}-0"),
        })
    }
}
