//! Follows a task on a lease until it ends, the job detaches from it, or it is stopped.
//!
//! To *follow* a task is to poll the script in each container for the task's state and its new output. The first poll
//! starts the task. A lease's containers are its *nodes*, numbered by *rank* from 0.

use std::net::IpAddr;
use std::time::{Duration, Instant};

use futures::future::try_join_all;
use iono_client::network::NetworkRequest;
use iono_client::{Error, ErrorKind, Result};

use super::{Followed, Worker};
use crate::checkpoint_transfer::Saver;
use crate::context::Context;
use crate::event::{JobEvent, Stream};
use crate::follower_response::{Cause, FollowerResponse, RunState};
use crate::journal::Attempt;
use crate::manifest::SERVICE;
use crate::node::{Interruption, Request, RunRequest};
use crate::options::{RunMode, Terminal};
use crate::progress::{Exit, Progress};
use crate::stop::{Stop, stop_run};
use crate::task_log::TaskLog;
use crate::task_range::JOIN_TASK;
use crate::{billing, checkpoint_transfer, inputs, renewal, scripts};

/// The pause between a node's looks for a task's end is the task's running time divided by this. So the end of a short
/// task is noticed soon.
const PAUSE_DIVISOR: u32 = 50;
const MIN_PAUSE: Duration = Duration::from_millis(20);
const MAX_PAUSE: Duration = Duration::from_millis(100);
/// How long the rest of a stopped task's log may delay its outputs.
const LAST_LOG_TIMEOUT: Duration = Duration::from_secs(20);

impl Worker {
    /// Follows the task, and meanwhile saves its checkpoint at intervals if it has one.
    pub(super) async fn follow_and_save(
        &mut self,
        context: &Context,
        attempt: Attempt,
        log: &mut TaskLog<'_>,
        saver: Option<&mut Saver<'_>>,
    ) -> Result<Followed, Interruption> {
        let following = Box::pin(self.prepare_and_follow(context, attempt, log));
        let Some(saver) = saver else { return following.await };
        tokio::select! {
            followed = following => followed,
            never = Box::pin(saver.save_at_intervals()) => match never {},
        }
    }

    /// Signals the task and waits for its end, so that nothing is fetched while it is written.
    pub(super) async fn stop(
        &mut self,
        context: &Context,
        attempt: Attempt,
        log: &mut TaskLog<'_>,
    ) -> Result<Followed, Interruption> {
        let stop = stop_run(context, &self.lease, attempt.run).await;
        let is_unanswered = stop == Stop::Unanswered;
        if is_unanswered && billing::is_running(&context.client, self.lease.id()).await == Ok(false) {
            return Err(Interruption::LeaseEnded);
        }
        match stop {
            Stop::Ended | Stop::Stuck => self.ending.has_started = true,
            // An earlier client may have started the task.
            Stop::Unanswered => self.note_unknown_start(context),
            Stop::Unstarted => {}
        }
        if stop != Stop::Ended {
            return Ok(Followed::GivenUp(stop));
        }
        // The task has ended, so following it once more gets its exit code and the rest of its log.
        match tokio::time::timeout(LAST_LOG_TIMEOUT, Box::pin(self.follow(context, attempt, log))).await {
            Ok(followed @ (Ok(_) | Err(Interruption::LeaseEnded))) => followed,
            _ => Ok(Followed::GivenUp(stop)),
        }
    }

    /// Forwards ports, uploads the other tasks' outputs for an array's last task, the *join*, and runs the command.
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
            let command = crate::manifest::command_line(context.spec(), context.settings());
            terminal(replica, scripts::interactive(&command)).await
        };
        let error = match session.await {
            Ok(code) => return Ok(Exit { code, error: None, ranks_with_outputs: vec![0] }),
            Err(error) => error,
        };
        if billing::is_running(&context.client, self.lease.id()).await == Ok(false) {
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
        let mut start = Instant::now();
        let mut is_restored = false;
        let detaches = context.options.mode == RunMode::Detach && !context.stop.is_cancelled();
        let mut progress = Progress::new(self.nodes.len());
        loop {
            let pause = (start.elapsed() / PAUSE_DIVISOR).clamp(MIN_PAUSE, MAX_PAUSE);
            let answers = self.poll_nodes(context, attempt, log, &leader, pause).await?;
            if !is_restored && answers.iter().any(|answer| answer.state == RunState::LacksCheckpoint) {
                self.restore_checkpoint(context, attempt, &answers).await?;
                is_restored = true;
                // The upload counts against neither the task's time limit nor its time to start.
                start = Instant::now();
            }
            for (rank, answer) in (0..).zip(answers) {
                self.note_answer(rank, &answer, &mut progress)?;
                if !detaches {
                    log.write(rank, Stream::Stdout, &answer.stdout);
                    log.write(rank, Stream::Stderr, &answer.stderr);
                }
            }

            let has_just_started = progress.has_started() && !self.ending.has_started;
            if has_just_started {
                self.handle_start(context, &progress).await;
            }
            if detaches && progress.has_started() {
                return Ok(Followed::Detached);
            }
            if let Some(exit) = progress.exit() {
                return Ok(Followed::Exited(exit));
            }
            if progress.must_stop(start.elapsed(), context.spec().timeout) {
                self.stop_or_kill(context, attempt).await;
                progress.stopped(start.elapsed());
            }
            if let Some(why) = progress.stuck(start.elapsed()) {
                return Err(Interruption::Failed(Error::new(ErrorKind::Provider, why)));
            }
        }
    }

    /// Asks each node once for the task's state and for the output that `log` lacks. The answers are in the order of
    /// the ranks.
    async fn poll_nodes(
        &mut self,
        context: &Context,
        attempt: Attempt,
        log: &TaskLog<'_>,
        leader: &str,
        pause: Duration,
    ) -> Result<Vec<FollowerResponse>, Interruption> {
        // This is 0 unless the job is spread, which gives each node a lease of its own.
        let first_rank = context.spec().first_rank(attempt.task);
        let mut questions = Vec::new();
        for node in &mut self.nodes {
            let request = Request::Run(RunRequest {
                run: attempt.run,
                // The tasks of a spread job are its ranks, and to the command they are all task 0.
                task: attempt.task - first_rank,
                rank: first_rank + node.rank,
                leader,
                stdout_offset: log.offset(node.rank, Stream::Stdout),
                stderr_offset: log.offset(node.rank, Stream::Stderr),
                pause,
            });
            questions.push(node.ask(context, &self.lease, request));
        }
        try_join_all(questions).await
    }

    /// Records the state that a node reports. Fails if the node refuses to start the task.
    fn note_answer(
        &mut self,
        rank: u32,
        answer: &FollowerResponse,
        progress: &mut Progress,
    ) -> Result<(), Interruption> {
        if answer.state == RunState::DiskFull {
            return Err(Interruption::DiskFull);
        }
        if answer.state == RunState::TakenOver {
            return Err(Interruption::TakenOver);
        }
        progress.node_answered(rank, answer.state);
        // Causes are ordered, and the greatest one counts.
        self.ending.cause = self.ending.cause.max(answer.cause);
        Ok(())
    }

    /// Acts once when the task has started on all nodes: a job with `--renew` lets the provider renew the lease, and the
    /// tenant learns whether this process may be closed.
    async fn handle_start(&mut self, context: &Context, progress: &Progress) {
        self.ending.has_started = true;
        context.job.set_starting(false);
        let is_running = progress.exit().is_none();
        // The lease of a command that has ended already is needed only if it stays to keep the outputs.
        let keeps_outputs = context.job.description().hold_seconds > 0;
        if is_running || keeps_outputs {
            renewal::start(context, self.index, self.lease.id()).await;
        }
        if is_running && context.job.can_be_left() {
            context.emit(JobEvent::CanBeLeft);
        }
    }

    /// Signals the task. If it does not end, a restart of the containers kills it.
    async fn stop_or_kill(&mut self, context: &Context, attempt: Attempt) {
        if stop_run(context, &self.lease, attempt.run).await != Stop::Ended {
            // If the restart fails, the task is soon found to be stuck.
            drop(self.lease.restart(None).await);
            self.ending.cause = self.ending.cause.max(Some(Cause::Killed));
        }
    }

    /// Sends the checkpoint to the nodes that have asked for it.
    async fn restore_checkpoint(
        &mut self,
        context: &Context,
        attempt: Attempt,
        answers_by_rank: &[FollowerResponse],
    ) -> Result<(), Interruption> {
        let mut uploads = Vec::new();
        for (rank, answer) in (0..).zip(answers_by_rank) {
            if answer.state == RunState::LacksCheckpoint {
                uploads.push(checkpoint_transfer::restore(context, &self.lease, attempt, rank));
            }
        }
        try_join_all(uploads).await.map(drop).map_err(Interruption::Failed)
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
