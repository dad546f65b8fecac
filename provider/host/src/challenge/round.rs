//! Has the solved parts of a task answer the operators' rounds.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Result, ensure};
use futures::future::join_all;
use futures::stream::{FuturesUnordered, StreamExt as _};
use iono_challenge::{Terms, speed_to_register};
use iono_primitives::LightNodeId;
use iono_puzzle::{Answer, Done, Puzzle, Round, Size};
use iono_puzzle_client::{Asked, RoundAnswer, answer_round, solve};
use tokio::io::{AsyncBufRead, AsyncWrite};
use tokio::sync::oneshot;
use tokio::time::{Instant, interval, timeout};

use super::Challenges;
use super::interruption::{ATTEMPTS, Interruption};
use super::part_checks::PartChecks;
use super::slot::ActiveSlot;

/// Time between requests that keep a connection open, and that show whether its part is still there.
const KEEP_ALIVE: Duration = Duration::from_secs(15);
/// What a light node's answer may take beyond the work. A later one would make the whole task look slow.
const LIGHT_NODE_DELAY: Duration = Duration::from_secs(3);

/// For a light node's short walk. The rest of the operators' limit is for the way to them.
const LIGHT_NODE_WALK: Duration = Duration::from_millis(1_400);

/// Leads to a `slark-runner`.
pub(super) trait Stream: AsyncBufRead + AsyncWrite + Unpin + Send {}
impl<T: AsyncBufRead + AsyncWrite + Unpin + Send> Stream for T {}
pub(super) type Connection = Box<dyn Stream>;

/// A solved part.
pub(super) struct Part {
    /// `None` on this provider's own machines.
    pub(super) light_node: Option<LightNodeId>,
    pub(super) puzzle: Puzzle,
    pub(super) connection: Connection,
}

impl Part {
    /// Waits until all parts are solved, and keeps the connections of the first ones open meanwhile.
    pub(super) async fn solve_all(
        solving: Vec<(Option<LightNodeId>, impl Future<Output = Result<Self>>)>,
    ) -> Result<Vec<Self>, Interruption> {
        let numbered = solving.into_iter().enumerate();
        let mut solving: FuturesUnordered<_> =
            numbered.map(|(number, (who, part))| async move { (number, who, part.await) }).collect();
        let (mut solved, mut ticks) = (Vec::new(), interval(KEEP_ALIVE));
        loop {
            tokio::select! {
                next = solving.next() => match next {
                    Some(part) => solved.push(part),
                    None => break,
                },
                _ = ticks.tick() => Self::check_all(solved.iter_mut().filter_map(|(_, _, part)| part.as_mut().ok())).await?,
            }
        }
        solved.sort_by_key(|(number, ..)| *number);
        Interruption::unless_all(solved.into_iter().map(|(_, who, part)| (who, part)).collect())
    }

    async fn check_all(parts: impl Iterator<Item = &mut Self>) -> Result<(), Interruption> {
        let checks: Vec<_> = parts.map(Self::check).collect();
        Interruption::unless_all(join_all(checks).await).map(drop)
    }

    /// A program that still has the solution answers at once.
    async fn check(&mut self) -> (Option<LightNodeId>, Result<()>) {
        (
            self.light_node,
            solve(&mut self.connection, self.puzzle, Duration::ZERO).await.map(drop).map_err(Into::into),
        )
    }

    /// Sends its short walk to `walked`, and goes on with the work at once.
    async fn answer(
        &mut self,
        round: Round,
        walked: oneshot::Sender<Answer>,
    ) -> (Option<LightNodeId>, Result<Answer>) {
        let limit = self.light_node.map_or(Duration::MAX, |_| round.pace.work() + LIGHT_NODE_DELAY);
        let answer = async {
            let asked = Instant::now();
            let walk =
                answer_round(&mut self.connection, Round { is_short_walk: true, ..round.clone() }).await?;
            let is_enough = walk.claimed().steps >= round.pace.short_walk(self.puzzle.size);
            let is_in_time = self.light_node.is_none() || (is_enough && asked.elapsed() <= LIGHT_NODE_WALK);
            ensure!(is_in_time, "its short walk was too slow");
            // Nobody waits for it when another part has failed.
            let _ = walked.send(walk);
            Ok(answer_round(&mut self.connection, round).await?)
        };
        (self.light_node, timeout(limit, answer).await.unwrap_or_else(|late| Err(late.into())))
    }
}

impl Challenges {
    /// Answers rounds until a part is lost.
    pub(super) async fn answer_rounds(
        &self,
        slot: &ActiveSlot,
        terms: Terms,
        mut parts: Vec<Part>,
    ) -> Result<Infallible, Interruption> {
        let sizes: Vec<Size> = parts.iter().map(|part| part.puzzle.size).collect();
        let checks =
            Arc::new(PartChecks::new(parts.iter().map(|part| (part.light_node, part.puzzle)).collect()));
        slot.solved_in_parts(Arc::clone(&checks)).await;
        loop {
            tokio::select! {
                light_node = checks.liar() => return Err(self.blame(vec![light_node], "a proof is wrong")),
                () = tokio::time::sleep(KEEP_ALIVE) => Part::check_all(parts.iter_mut()).await?,
                () = slot.rounds.wait_for_askers() => {
                    if let Some(asked) = slot.rounds.open(&sizes).await {
                        self.answer_round(slot, terms, &mut parts, asked).await?;
                    }
                }
            }
        }
    }

    async fn answer_round(
        &self,
        slot: &ActiveSlot,
        terms: Terms,
        parts: &mut [Part],
        asked: Asked,
    ) -> Result<(), Interruption> {
        let round = Round { nonces: asked.nonces(), pace: terms.pace, is_short_walk: false };
        let (senders, walks): (Vec<_>, Vec<_>) = parts.iter().map(|_| oneshot::channel()).unzip();
        let work: Vec<_> =
            parts.iter_mut().zip(senders).map(|(part, walked)| part.answer(round.clone(), walked)).collect();
        let walks = async {
            if let Ok(walks) = join_all(walks).await.into_iter().collect::<Result<Vec<_>, _>>() {
                asked.walked(RoundAnswer::new(&walks));
            }
        };
        let (work, ()) = tokio::join!(join_all(work), walks);
        let answers = Interruption::unless_all(work)?;

        let task = slot.assignment.task().map(|task| task.size).unwrap_or_default();
        let done: Vec<(Size, Done)> =
            parts.iter().zip(&answers).map(|(part, answer)| (part.puzzle.size, answer.claimed())).collect();
        let is_short = terms.pace.missing(task, &done, Duration::ZERO) != 0;
        // Without a walk the cores seem faster.
        self.note_speed(slot, terms, parts, &answers, !is_short && task.memory_mib > 0);
        // A new lease may have taken the cores of a part while others are free, and light nodes are other people's machines.
        // Neither must cost stake, so the task is split again.
        let has_other_machines =
            self.node.offer().machines.len() > 1 || parts.iter().any(|part| part.light_node.is_some());
        if is_short && has_other_machines {
            let is_at_fault = |(_, done): &(&Part, &(Size, Done))| {
                terms.pace.missing(done.0, &[**done], Duration::ZERO) != 0
            };
            let at_fault =
                parts.iter().zip(&done).filter(is_at_fault).filter_map(|(part, _)| part.light_node);
            return Err(self.blame(at_fault.collect(), "a round was too slow"));
        }
        asked.finish(RoundAnswer::new(&answers));
        Ok(())
    }

    fn blame(&self, at_fault: Vec<LightNodeId>, why: &str) -> Interruption {
        for light_node in &at_fault {
            self.light_nodes.iter().for_each(|light_nodes| light_nodes.note_failure(*light_node));
        }
        let names: Vec<String> =
            at_fault.iter().map(|light_node| format!("; light node {light_node}")).collect();
        let faults = at_fault.into_iter().map(|light_node| (Some(light_node), ATTEMPTS)).collect();
        Interruption::new("not_solved", format!("{why}{}", names.concat()), faults)
    }

    /// Suggests another speed. A light node's claims may be false, so its time is limited, and the median limits the result.
    fn note_speed(
        &self,
        slot: &ActiveSlot,
        terms: Terms,
        parts: &[Part],
        answers: &[Answer],
        may_raise: bool,
    ) {
        let work = |(part, answer): (&Part, &Answer)| {
            let most =
                f64::from(part.puzzle.size.cores_tenths.div_ceil(10)) * terms.pace.work().as_secs_f64();
            (answer.claimed().tasks as f64, (f64::from(answer.busy_ms()) / 1_000.0).min(most).max(0.001))
        };
        let work: Vec<(f64, f64)> = parts.iter().zip(answers).map(work).collect();
        let (tasks, busy) = work.iter().fold((0.0, 0.0), |all, part| (all.0 + part.0, all.1 + part.1));
        let mut speeds: Vec<f64> = work.iter().map(|(tasks, busy)| tasks / busy).collect();
        speeds.sort_by(f64::total_cmp);
        let measured = (tasks / busy).min(speeds[(speeds.len() - 1) / 2]);
        metrics::gauge!("iono_host_tasks_per_second").set(measured);
        let load = busy / terms.pace.work().as_secs_f64() * 1_000.0 / f64::from(slot.assignment.cpu.max(1));
        let speed = speed_to_register(terms.pace.speed, measured, load);
        if let Some(speed) = speed.filter(|speed| may_raise || *speed < terms.pace.speed) {
            self.speed.send_replace(Some(speed));
        }
    }
}
