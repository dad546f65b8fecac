//! Runs one task after the other on a lease.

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
use crate::node::{Interruption, Node};
use crate::options::RunMode;
use crate::task_log::TaskLog;
use crate::task_range::JOIN_TASK;
use crate::{ended, inputs, outputs, payment};

/// As with timeout(1).
const TIMEOUT_CODE: u8 = 124;
/// How long a task may take to start, and to end after a restart.
const STEP_TIMEOUT: Duration = Duration::from_secs(90);
/// A node looks for a task's end in these intervals: the more often, the shorter it has run.
const PAUSE_SECONDS: (f64, f64) = (0.02, 0.1);
/// Leads to the command of an interactive job.
const INTERACTIVE: &str = r#"mkdir -p /job/work ${IONO_OUT:+"$IONO_OUT"} && cd /job/work && exec "$@""#;

pub(crate) struct Worker {
    pub(crate) index: usize,
    pub(crate) provider: u32,
    lease: Lease,
    nodes: Vec<Node>,
    forwards: JoinSet<()>,
}

/// What an attempt means for its lease.
pub(crate) enum Outcome {
    /// It takes the next task.
    Usable(TaskResult),
    /// Its paid time is over, it was closed, or its disk is full.
    Ended(TaskResult),
    /// Its provider does not serve it.
    Lost(TaskResult),
    /// The job is stopped.
    Stopped,
    /// It has to stay, for the task goes on.
    Detached,
    /// It has to stay, for it has the only copy of the outputs.
    Unfetched(Error),
}

/// How a task ended on all nodes.
struct Exit {
    code: u8,
    /// Why it did not end by itself.
    error: Option<String>,
    ranks_with_outputs: Vec<u32>,
}

impl Worker {
    pub(crate) fn new(context: &Context, rental: &Rental) -> Self {
        let (lease, nodes) =
            (context.client.lease(rental.order.unwrap_or_default()), 0..context.spec().replicas());
        let nodes = nodes.map(Node::new).collect();
        Self { index: rental.index, provider: rental.provider, lease, nodes, forwards: JoinSet::new() }
    }

    pub(crate) fn lease_id(&self) -> u64 {
        self.lease.id()
    }

    /// Starts an attempt, or follows it if it runs already. An error ends the job.
    pub(crate) async fn run(&mut self, context: &Context, attempt: Attempt) -> Result<Outcome> {
        let (spec, mut log) = (context.spec(), TaskLog::new(context, attempt));
        let mut result = TaskResult { task: attempt.task, provider: self.provider, ..TaskResult::default() };
        let follow = async {
            if spec.first_rank(attempt.task) == 0 {
                self.forward_ports(context).await;
            }
            if attempt.task == JOIN_TASK {
                inputs::upload_parts(&self.lease, spec).await.map_err(Interruption::Failed)?;
            }
            match &context.options.terminal {
                Some(_) => self.interact(context).await.map(Some),
                None => self.follow(context, attempt, &mut log).await,
            }
        };
        let Some(followed) = context.stop.run_until_cancelled(follow).await else {
            let ranks: Vec<u32> = (0..spec.replicas()).filter(|_| spec.array.is_none()).collect();
            // It may have checkpoints.
            let fetched =
                outputs::fetch(context, &self.lease, &ranks, (attempt, log.hash), &mut result).await;
            // A container that runs once may just have ended, and then shows no files for a moment.
            let is_kept = |error: &Error| {
                !ended::is_missing(error) || (spec.runs_once && error.kind == ErrorKind::NotFound)
            };
            return Ok(fetched.err().filter(is_kept).map_or(Outcome::Stopped, Outcome::Unfetched));
        };
        if spec.runs_once
            && matches!(followed, Ok(Some(_)) | Err(Interruption::LeaseEnded))
            && let Err(error) = ended::wait_for_volumes(context, &self.lease).await
        {
            return Ok(Outcome::Unfetched(error));
        }
        let (ranks, has_ended) = match followed {
            Ok(None) => return Ok(Outcome::Detached),
            Ok(Some(exit)) => {
                (result.exit_code, result.error) = (Some(exit.code), exit.error);
                (exit.ranks_with_outputs, spec.runs_once)
            }
            Err(Interruption::Failed(error)) if error.kind == ErrorKind::Workload => return Err(error),
            Err(Interruption::Failed(error)) => return Ok(self.lost(context, result, error)),
            Err(Interruption::DiskFull) => {
                let error = Some(format!("earlier tasks have filled the disk of lease {}", self.lease.id()));
                return Ok(Outcome::Ended(TaskResult { error, ..result }));
            }
            Err(Interruption::LeaseEnded) => {
                result.exit_code = match ended::exit_code(context, &self.lease, attempt, &mut log).await {
                    Err(error) if spec.runs_once => return Ok(Outcome::Unfetched(error)),
                    code => code.unwrap_or(None),
                };
                result.error =
                    result.exit_code.is_none().then(|| format!("lease {} ended before it", self.lease.id()));
                ((0..spec.replicas()).collect(), true)
            }
        };
        let lacks_outputs = spec.array.is_none() && attempt.task == 0 && ranks.is_empty();
        if let Some(output) = spec.output.as_ref().filter(|_| lacks_outputs) {
            context.emit(JobEvent::NoOutputs { folder: output.remote.clone() });
        }
        // One task's outputs are wanted also after a failure: they may be checkpoints.
        if (result.is_success() || spec.array.is_none())
            && let Err(error) =
                outputs::fetch(context, &self.lease, &ranks, (attempt, log.hash), &mut result).await
        {
            let is_too_large = error.kind == ErrorKind::Usage;
            if ended::is_missing(&error) || (is_too_large && spec.array.is_some()) {
                result.error.get_or_insert(format!("no outputs: {error}"));
            } else if error.kind == ErrorKind::Provider && spec.array.is_some() {
                return Ok(self.lost(context, result, error));
            } else {
                return Ok(Outcome::Unfetched(error));
            }
        }
        Ok(if has_ended { Outcome::Ended(result) } else { Outcome::Usable(result) })
    }

    /// A close deletes what the task has made, so the lease stays unless the task can be repeated.
    fn lost(&self, context: &Context, result: TaskResult, error: Error) -> Outcome {
        let spec = context.spec();
        if context.options.mode == RunMode::Fetch || (spec.array.is_none() && spec.retries == 0) {
            return Outcome::Unfetched(error);
        }
        let error = Some(format!("lease {} is given up: {error}", self.lease.id()));
        Outcome::Lost(TaskResult { exit_code: None, error, ..result })
    }

    async fn forward_ports(&mut self, context: &Context) {
        if !self.forwards.is_empty() {
            return;
        }
        for (local, remote_port) in context.spec().ports.iter().copied() {
            let forward =
                async { self.lease.replica(Some(SERVICE), Some(0)).await?.forward(local, remote_port).await };
            match forward.await {
                Ok(forward) => {
                    context.emit(JobEvent::Forwarding { local_port: forward.local_port(), remote_port });
                    self.forwards.spawn(forward.run());
                }
                Err(error) => context.emit(JobEvent::NotForwarded { remote_port, error }),
            }
        }
    }

    async fn interact(&mut self, context: &Context) -> Result<Exit, Interruption> {
        let command = ["/bin/sh", "-c", INTERACTIVE, "job"].map(str::to_owned).into_iter();
        let command = command.chain(context.spec().command.clone()).collect();
        let ran = async {
            let replica = self.lease.replica(Some(SERVICE), Some(0)).await?;
            let terminal = context.options.terminal.as_ref();
            terminal.ok_or_else(|| Error::new(ErrorKind::Usage, "there is no terminal"))?(replica, command)
                .await
        };
        match ran.await {
            Ok(code) => Ok(Exit { code, error: None, ranks_with_outputs: vec![0] }),
            Err(_) if payment::seconds_left(&context.client, self.lease.id()).await == Ok(0) => {
                Err(Interruption::LeaseEnded)
            }
            // The command ended with its connection, and its outputs may still be fetched.
            Err(error) => Ok(Exit { code: u8::MAX, error: Some(error.message), ranks_with_outputs: vec![0] }),
        }
    }

    /// Until all nodes have ended; `None` once they run, if the job detaches. A restart of the containers stops a task
    /// that is late, or has failed on one node.
    async fn follow(
        &mut self,
        context: &Context,
        attempt: Attempt,
        log: &mut TaskLog<'_>,
    ) -> Result<Option<Exit>, Interruption> {
        let (run, leader, start) = (attempt.run, self.leader(context).await?, Instant::now());
        let first_rank = context.spec().first_rank(attempt.task);
        let task = if attempt.task == JOIN_TASK {
            "join".to_owned()
        } else {
            (attempt.task - first_rank).to_string()
        };
        let mut states = vec![RunState::Waiting; self.nodes.len()];
        let (mut failure, mut restarted, mut is_late) = (None, None, false);
        loop {
            let pause = (start.elapsed().as_secs_f64() / 50.0).clamp(PAUSE_SECONDS.0, PAUSE_SECONDS.1);
            let lease = &self.lease;
            let asked = self.nodes.iter_mut().map(|node| {
                let [stdout, stderr] =
                    [Stream::Stdout, Stream::Stderr].map(|stream| log.offset(node.rank, stream));
                let request =
                    format!("{run} {task} {} {leader} {stdout} {stderr} {pause:.3}", first_rank + node.rank);
                async move { node.ask(context, lease, &request).await }
            });
            let asked: Vec<_> = asked.collect();
            for (rank, answer) in (0..).zip(try_join_all(asked).await?) {
                if answer.state == RunState::DiskFull {
                    return Err(Interruption::DiskFull);
                }
                states[rank as usize] = answer.state;
                if let RunState::Exited { code: code @ 1.., .. } = answer.state {
                    failure.get_or_insert(code);
                }
                if context.options.mode != RunMode::Detach {
                    log.write(rank, Stream::Stdout, &answer.stdout);
                    log.write(rank, Stream::Stderr, &answer.stderr);
                }
            }
            let is_waiting = states.contains(&RunState::Waiting);
            if context.options.mode == RunMode::Detach && !is_waiting {
                return Ok(None);
            }
            if !is_waiting && !states.contains(&RunState::Running) {
                let has_outputs =
                    |rank: &u32| matches!(states[*rank as usize], RunState::Exited { has_outputs: true, .. });
                let code = if is_late { TIMEOUT_CODE } else { failure.unwrap_or(0) };
                let ranks_with_outputs = (0..context.spec().replicas()).filter(has_outputs).collect();
                let error = is_late.then(|| "its time limit is over".to_owned());
                return Ok(Some(Exit { code, error, ranks_with_outputs }));
            }
            let is_over =
                context.spec().timeout.is_some_and(|limit| start.elapsed().as_secs() >= limit.into());
            if restarted.is_none() && (is_over || failure.is_some()) {
                is_late = failure.is_none();
                // If it fails, the task does not end.
                drop(self.lease.restart(None).await);
                restarted = Some(Instant::now());
            }
            if restarted.or(is_waiting.then_some(start)).is_some_and(|since| since.elapsed() > STEP_TIMEOUT) {
                let why = if is_waiting { "the task does not start" } else { "the task cannot be stopped" };
                return Err(Interruption::Failed(Error::new(ErrorKind::Provider, why)));
            }
        }
    }

    /// The address of the first node, else its name.
    async fn leader(&mut self, context: &Context) -> Result<String, Interruption> {
        if context.spec().is_spread {
            return Ok(NetworkRequest::address(0, 1).to_string());
        }
        let [first, _, ..] = &mut self.nodes[..] else { return Ok("127.0.0.1".to_owned()) };
        let answer =
            String::from_utf8(first.ask(context, &self.lease, "address").await?.stdout).unwrap_or_default();
        let address = answer
            .split_whitespace()
            .find(|word| word.parse::<IpAddr>().is_ok_and(|address| !address.is_loopback()));
        Ok(address.map_or_else(|| format!("{SERVICE}-0"), str::to_owned))
    }
}
