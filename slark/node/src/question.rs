//! Asks a provider about its solution. All operators ask at once, so that one machine cannot answer for several
//! providers.

use std::time::{Duration, Instant};

use alloy::primitives::{B256, keccak256};
use iono_challenge::{Task, nonces, puzzle_seed};
use iono_lease_api::{ChallengeState, ChallengeStatus, Client, ClientError, LEASE_FIRST, SignedAnswer};
use iono_puzzle::{Commitment, Puzzle, QUESTIONS, VERSION};
use iono_slots::{now, sleep_until};
use iono_telemetry::fail_point;

use crate::judgement::{Judgement, TimedAnswer, has_room, is_right_secret, judge};
use crate::provider_check::ProviderCheck;

/// Seconds before the question at which the connection is opened and measured.
const WARM_UP: u64 = 2;
/// Small requests that are timed.
const MEASURED_REQUESTS: usize = 3;
/// For the answer to a question, on which the provider works for some seconds.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(60);

/// What an attempt has led to.
enum Attempt {
    Judged(Judgement),
    /// The answer proves too little, and another question is left.
    AskAgain(Judgement),
    /// The provider is still at work, or does not know the slot yet.
    NotReady,
    Unreachable,
}

/// The question to one provider.
pub(crate) struct Question<'a> {
    check: &'a ProviderCheck,
    task: Task,
    nonces: [B256; QUESTIONS as usize],
    /// Number of answers that proved too little.
    answers: usize,
    /// When the provider was first told the present nonce. Later attempts give it no more time.
    asked: Option<Instant>,
}

impl<'a> Question<'a> {
    pub(crate) fn new(check: &'a ProviderCheck, task: Task) -> Self {
        let nonces = nonces(check.secrets.questions, check.provider);
        Self { check, task, nonces, answers: 0, asked: None }
    }

    /// Waits until the questions are due, and asks until the provider answers, at most for the length of a turn.
    /// Returns the connection if the provider has passed.
    pub(crate) async fn ask(mut self) -> Option<Client> {
        let (check, times, deadline) = (self.check, self.check.slot.times, self.deadline());
        if now() >= deadline || check.seen().await.judgement.is_some() {
            return None;
        }
        sleep_until(times.answers_at.saturating_sub(WARM_UP)).await;
        fail_point("slark.before_question");
        // What counts if it does not answer any more.
        let mut earlier = None;
        let (client, judgement) = loop {
            let client = check.client();
            let attempt = match &client {
                Ok(client) => self.attempt(client).await,
                Err(_) => Attempt::Unreachable,
            };
            match attempt {
                Attempt::Judged(judgement) => break (client, judgement),
                Attempt::AskAgain(judgement) => earlier = Some(judgement),
                Attempt::NotReady if now() >= deadline => {
                    break (client, earlier.unwrap_or_else(|| Judgement::failed(&self.task.size)));
                }
                Attempt::Unreachable if now() >= deadline => {
                    break (client, earlier.unwrap_or(Judgement::Unreachable));
                }
                Attempt::NotReady | Attempt::Unreachable => {}
            }
            check.wait_before_retry().await;
        };
        tracing::debug!(provider = %check.provider, slot = check.slot.plan.slot, ?judgement, "judged");
        let has_passed = judgement == Judgement::Passed;
        check.note(|seen| seen.judgement = Some(judgement)).await;
        fail_point("slark.after_question");
        client.ok().filter(|_| has_passed)
    }

    /// When a provider has to know the last question.
    fn deadline(&self) -> u64 {
        let times = self.check.slot.times;
        times.answers_at + times.turn
    }

    async fn attempt(&mut self, client: &Client) -> Attempt {
        let check = self.check;
        let mut round_trip = Duration::MAX;
        for _ in 0..MEASURED_REQUESTS {
            let started = Instant::now();
            if matches!(check.request(client.challenge(check.slot.plan.slot)).await, Err(error) if error.code().is_none())
            {
                return Attempt::Unreachable;
            }
            round_trip = round_trip.min(started.elapsed());
        }
        sleep_until(check.slot.times.answers_at).await;
        match check.request(client.challenge(check.slot.plan.slot)).await {
            Ok(status) => self.on_status(client, status, round_trip).await,
            Err(ClientError::Refused { .. }) => Attempt::NotReady,
            Err(_) => Attempt::Unreachable,
        }
    }

    async fn on_status(&mut self, client: &Client, status: ChallengeStatus, round_trip: Duration) -> Attempt {
        let (slot, target, size) = (&self.check.slot, &self.check.target, &self.task.size);
        let took_secret = self.check.seen().await.took_secret;
        let lacks_ours = took_secret == Some(true) && !status.secrets.contains_key(&self.check.operator);
        let is_right = |(operator, secret): (&u32, &_)| {
            is_right_secret(&slot.network, &slot.plan, target, *operator, *secret)
        };
        if lacks_ours || !status.secrets.iter().all(is_right) {
            return Attempt::Judged(Judgement::failed(size));
        }
        match status.state {
            ChallengeState::Failed => {
                let is_for_lease = status.reason.is_some_and(|reason| reason.code == LEASE_FIRST);
                let state = self.check.node.state.borrow();
                let listed = state.network.provider(self.check.provider);
                let is_excused = is_for_lease && listed.is_some_and(|listed| !has_room(listed, size));
                Attempt::Judged(if is_excused { Judgement::Excused } else { Judgement::failed(size) })
            }
            // It cannot begin. That is its own fault if it did not take the secrets that it was sent.
            ChallengeState::Gathering if !target.are_enough_secrets(&status.secrets) => {
                let is_at_fault = took_secret == Some(false);
                Attempt::Judged(if is_at_fault { Judgement::failed(size) } else { Judgement::Unclear })
            }
            ChallengeState::Gathering | ChallengeState::Working => Attempt::NotReady,
            ChallengeState::Ready => {
                let listed = slot.network.provider(self.check.provider);
                let (Some(listed), Some(commitment)) = (listed, status.commitment) else {
                    return Attempt::Judged(Judgement::failed(size));
                };
                let seed = puzzle_seed(slot.plan.seed, self.check.provider, listed.pin, &status.secrets);
                let puzzle = Puzzle { version: VERSION, seed: seed.0, size: *size };
                self.question(client, puzzle, commitment, round_trip).await
            }
        }
    }

    async fn question(
        &mut self,
        client: &Client,
        puzzle: Puzzle,
        commitment: Commitment,
        round_trip: Duration,
    ) -> Attempt {
        let check = self.check;
        let nonce = self.nonces[self.answers];
        let asked = *self.asked.get_or_insert_with(Instant::now);
        let answer = client.challenge_answer(check.slot.plan.slot, check.operator, nonce);
        let SignedAnswer { answer: text, signature } =
            match tokio::time::timeout(ANSWER_TIMEOUT, answer).await {
                Ok(Ok(signed)) => signed,
                Ok(Err(ClientError::Refused { .. })) => return Attempt::NotReady,
                Ok(Err(ClientError::Malformed(_))) => {
                    return Attempt::Judged(Judgement::failed(&puzzle.size));
                }
                Ok(Err(_)) | Err(_) => return Attempt::Unreachable,
            };
        let response = asked.elapsed();
        // Without the seconds of work on the answer, which are the same for all providers.
        let response_ms = u16::try_from(round_trip.as_millis()).unwrap_or(u16::MAX);
        let Some(receipt) = check.receipt(nonce, keccak256(&text), signature) else {
            return Attempt::Judged(Judgement::failed(&puzzle.size));
        };
        check.note(|seen| (seen.response_ms, seen.answer) = (response_ms, Some(receipt))).await;
        let answer = TimedAnswer { text, nonce, response, round_trip };
        let _permit = check.node.limits.verifications.acquire().await;
        let judged = tokio::task::spawn_blocking(move || judge(&puzzle, &commitment, answer));
        let judgement = judged.await.unwrap_or(Judgement::Unclear);
        let is_last = self.answers + 1 == self.nonces.len() || now() >= self.deadline();
        if is_last || !matches!(judgement, Judgement::Failed { .. }) {
            return Attempt::Judged(judgement);
        }
        (self.answers, self.asked) = (self.answers + 1, None);
        Attempt::AskAgain(judgement)
    }
}
