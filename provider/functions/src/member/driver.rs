//! Runs one round: computes, carries its packets, and acts on its end.

use std::sync::Arc;
use std::time::{Duration, Instant};

use alloy::primitives::{B256, Bytes};
use iono_database::Change;
use iono_functions::definition::Code;
use iono_functions::wire::Item;
use iono_rounds::{Action, Answer, Body, Call, Kind, Outcome, Packet, Round, Setup, Signed, Status};
use iono_runner_api::Position;
use iono_telemetry::fail_point;
use tokio::sync::watch;

use super::Member;
use super::inbox::Packets;
use super::rounds::{Job, REVEALS, SavedReveal};

/// Between two attempts to reach the runner.
const RETRY: Duration = Duration::from_millis(500);
/// How long an ended round answers nodes that are behind, and notices false reveals. Less if reveals may be large.
const LINGER: (Duration, Duration) = (Duration::from_secs(30), Duration::from_secs(3));
const LARGE_BYTES: usize = 16 << 10;
/// Waits of a round, after the code's longest run, until messages also go through the chain.
const WAITS_TO_POST: u32 = 6;

impl Member {
    pub(super) async fn drive(
        self: Arc<Self>,
        mut job: Job,
        setup: Arc<Setup>,
        mut packets: Packets,
        ended: watch::Sender<Option<Outcome>>,
    ) {
        let (call, id, started) = (job.call, job.call.id(), Instant::now());
        let mut round = Round::new(Arc::clone(&setup), id);
        let outcome = self.play(&job, &setup, &mut round, &mut packets).await;
        let result = outcome
            .as_ref()
            .map_or("none".to_owned(), |outcome| format!("{:?}", outcome.report.status).to_lowercase());
        let is_paid = outcome.as_ref().is_some_and(|outcome| outcome.report.paid.contains(self.me));
        metrics::counter!("iono_function_rounds_total", "status" => result.clone(), "paid" => is_paid.to_string()).increment(1);
        tracing::debug!(call = %id, result, is_paid, took = ?started.elapsed(), "a round has ended");

        let is_silent = |outcome: &Outcome| outcome.report.status == Status::Ok && outcome.output.is_empty();
        let is_counted = |outcome: &&Outcome| match call.account.kind {
            Kind::Request => false,
            Kind::Trigger => is_silent(outcome),
            Kind::Signed => true,
        };
        if let Some(outcome) = outcome.as_ref().filter(is_counted) {
            self.count(&call, outcome);
        } else if call.account.kind != Kind::Signed {
            let (member, outcome, admission) = (Arc::clone(&self), outcome.clone(), job.admission.take());
            self.context.spawn(async move {
                member.end_on_chain(&call, outcome).await;
                drop(admission);
            });
        }
        let is_small = |outcome: &Outcome| {
            outcome.report.status != Status::Disagreed && outcome.output.len() <= LARGE_BYTES
        };
        let is_large = call.account.kind == Kind::Signed && !outcome.as_ref().is_some_and(is_small);
        let linger = if is_large { LINGER.1 } else { LINGER.0 };
        drop(job);
        ended.send_replace(outcome);
        drop(ended);
        let answer_late_packets = async {
            while let Some((packet, _)) = packets.recv().await {
                round.receive(packet);
                let actions = round.advance(started.elapsed());
                self.act(
                    &call,
                    actions
                        .into_iter()
                        .filter(|action| matches!(action, Action::Send(..) | Action::Prove(_))),
                )
                .await;
            }
        };
        drop(tokio::time::timeout(linger, answer_late_packets).await);
        self.rounds.lock().end(id);
    }

    /// `None` when the call is overdue, or the chain has ended it.
    async fn play(
        self: &Arc<Self>,
        job: &Job,
        setup: &Setup,
        round: &mut Round,
        packets: &mut Packets,
    ) -> Option<Outcome> {
        let (call, id, started, rules) = (&job.call, job.call.id(), Instant::now(), &setup.rules);
        let round_time = self.definition.as_ref().ok()?.round_time();
        let deadline = call.time + u64::from(self.state().record.terms.timeout);
        let mut computing = std::pin::pin!(self.compute(job, rules.max_output));
        let (mut has_computed, mut invited_at, mut posted) = (false, None::<Instant>, Vec::new());
        loop {
            if let Some((signed, _)) = &job.signed
                && invited_at.is_none_or(|at| at.elapsed() > rules.wait / 4)
            {
                // Soon every node passes the call on, so the first cannot leave another out.
                let (state, committed) = (self.state(), round.committed());
                if invited_at.replace(Instant::now()).is_some() || job.is_first {
                    let missing = state.peers.iter().filter(|(node, _)| !committed.contains(*node));
                    missing.for_each(|(_, peer)| peer.send(Item::Call(signed.clone())));
                }
            }
            // Only those that wait now, so that a flood cannot keep the round from its steps.
            for _ in 0..packets.len() {
                packets.try_recv().into_iter().for_each(|(packet, _)| round.receive(packet));
            }
            round.set_unreachable(self.state().peers.unreachable());
            let actions = round.advance(started.elapsed());
            self.act(call, actions.into_iter()).await?;
            if let Some(outcome) = round.outcome() {
                return Some(outcome.clone());
            }
            if call.account.kind == Kind::Signed {
                (started.elapsed() < round_time).then_some(())?;
            } else if self.context.feed.head().timestamp > deadline || self.context.feed.has_ended(id) {
                return None;
            } else if started.elapsed() > rules.run_time + rules.wait * WAITS_TO_POST {
                self.post(call, round, &mut posted);
            }
            tokio::select! {
                answer = &mut computing, if !has_computed => {
                    has_computed = true;
                    round.answer(answer);
                }
                Some((packet, _)) = packets.recv() => round.receive(packet),
                () = tokio::time::sleep(rules.wait / 10) => {}
            }
        }
    }

    /// `None` if a reveal cannot be stored, and so may not be sent.
    async fn act(self: &Arc<Self>, call: &Call, actions: impl Iterator<Item = Action>) -> Option<()> {
        let (id, state) = (call.id(), self.state());
        for action in actions.collect::<Vec<_>>() {
            match action {
                Action::Send(node, packet) => state
                    .peers
                    .get(node)
                    .into_iter()
                    .for_each(|peer| peer.send(Item::Packet(id, packet.clone()))),
                Action::Broadcast(packet) => {
                    if matches!(&packet, Packet::Message(Signed { body: Body::Close, .. })) {
                        fail_point("functions.committed");
                    }
                    state.peers.iter().for_each(|(_, peer)| peer.send(Item::Packet(id, packet.clone())));
                }
                // A restarted node takes no earlier signed call.
                Action::Save(_) if call.account.kind == Kind::Signed => {}
                Action::Save(message) => {
                    self.save_reveal(
                        id,
                        SavedReveal { until: call.time + u64::from(state.record.terms.timeout), message },
                    )
                    .await?
                }
                Action::Prove(message) => self.context.spawn(Arc::clone(self).prove(*call, message)),
            }
        }
        Some(())
    }

    async fn save_reveal(&self, call: B256, saved: SavedReveal) -> Option<()> {
        let change = Change::put(REVEALS, format!("{}/{call}", self.version), &saved).ok()?;
        self.rounds.lock().saved.insert(call, saved);
        let stored = self.context.host.store.change(&[change]).await;
        stored
            .inspect_err(
                |error| tracing::warn!(%call, %error, "a reveal cannot be stored; leaving the round"),
            )
            .ok()?;
        fail_point("functions.reveal_stored");
        Some(())
    }

    /// Tries until the runner answers.
    async fn compute(&self, Job { call, input, block, .. }: &Job, max_output: usize) -> Answer {
        let is_database = self.definition.as_ref().is_ok_and(|definition| definition.code == Code::Database);
        let write = (is_database && call.account.kind == Kind::Request).then_some(Position {
            count: Call::count_of(call.nonce),
            hash: call.nonce.0,
            block: *block,
        });
        let request = iono_runner_api::Call {
            id: call.id().0,
            time: call.time,
            input: input.to_vec(),
            max_output,
            write,
        };
        loop {
            if let Some(workload) = self.workload() {
                // The writes are applied in their order; this only gets the stored answer.
                drop(
                    workload
                        .applied
                        .subscribe()
                        .wait_for(|count| write.is_none_or(|write| write.count <= *count))
                        .await,
                );
                match workload.runner.call(&request).await {
                    Ok(answer) => return to_answer(answer),
                    Err(error) => tracing::debug!(call = %call.id(), %error, "the runner does not answer"),
                }
            }
            tokio::time::sleep(RETRY).await;
        }
    }
}

fn to_answer(iono_runner_api::Answer { output, units, requests }: iono_runner_api::Answer) -> Answer {
    let (is_error, output) =
        (output.is_err(), output.unwrap_or_else(|failure| failure.to_string().into_bytes()));
    Answer { is_error, output: Bytes::from(output), units, requests }
}
