//! One check of a provider's GPUs, which all its Slark operators share. It has two phases: the cards compute products,
//! and then walk through their memory. In each phase the session collects a random nonce from each operator, and the
//! cards work on input that depends on all nonces, and commit to their results. Afterwards each operator asks for an
//! opening: the rows and walks that it chooses, to verify them. It may ask once for each card, so that nobody can try
//! several choices.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use alloy::primitives::B256;
use futures::future::try_join_all;
use iono_lease_api::{
    ApiError, ErrorBody, GpuCard, GpuCheckState, GpuCheckStatus, GpuOpeningRequest, GpuWork, GpuWorkRequest,
};
use iono_puzzle_gpu::client::RunnerError;
use iono_puzzle_gpu::{Opening, Phase, VERSION};
use tokio::sync::{Mutex, watch};
use tokio::time::Instant;

use super::container::{Card, Runners};

/// A check of all free cards.
#[derive(Default)]
pub struct Session(watch::Sender<State>);

#[derive(Default)]
struct State {
    /// Operators that have asked for the status.
    joined: BTreeSet<u32>,
    /// The cards that are checked; empty until their memory is filled.
    cards: Vec<GpuCard>,
    /// The state of each of the two phases.
    steps: [Step; 2],
    /// The cards, once both phases are done. A card that has failed is gone.
    finished: Vec<Arc<Mutex<Option<Card>>>>,
    /// Operators and cards whose opening was asked for, and the number of those that are answered.
    asked: BTreeSet<(u32, u32)>,
    answered: usize,
    failure: Option<ErrorBody>,
}

#[derive(Default)]
struct Step {
    nonces: BTreeMap<u32, B256>,
    /// Until when other nonces are waited for; set by the first one.
    deadline: Option<Instant>,
    has_begun: bool,
    work: Option<GpuWork>,
}

impl Session {
    /// Works with the cards for `time` in each phase. Returns when all operators have their openings, or a card fails.
    pub async fn run(&self, runners: &Runners, seed: [u8; 32], time: Duration) {
        if let Err(error) = self.work_on_phases(runners, seed, time).await {
            return self.fail("driver", error.to_string());
        }
        self.until(|state| (state.answered == state.steps[1].nonces.len() * state.cards.len()).then_some(()))
            .await;
        self.0.send_modify(|state| state.finished.clear());
        metrics::counter!("iono_host_gpu_checks_total", "result" => "answered").increment(1);
    }

    /// Ends the check with a reason for the operators.
    pub fn fail(&self, code: &'static str, message: String) {
        metrics::counter!("iono_host_gpu_checks_total", "result" => code).increment(1);
        tracing::warn!(code, message, "a check of the GPUs has ended early");
        self.0.send_modify(|state| {
            state.failure = Some(ErrorBody { code: code.into(), message, hint: String::new() });
            state.finished.clear();
        });
    }

    /// Notes that an operator takes part, and returns the progress.
    pub fn join(&self, operator: u32) -> GpuCheckStatus {
        self.0.send_if_modified(|state| state.joined.insert(operator));
        let State { cards, failure, .. } = &*self.0.borrow();
        let state = match failure {
            Some(_) => GpuCheckState::Failed,
            None if cards.is_empty() => GpuCheckState::Filling,
            None => GpuCheckState::Ready,
        };
        GpuCheckStatus { version: VERSION, state, reason: failure.clone(), cards: cards.clone() }
    }

    /// Takes an operator's nonce, and returns the work of the phase. The first nonce lets the others take `wait`.
    ///
    /// # Errors
    /// 409 when the phase is not the present one, or the check fails.
    pub async fn work(
        &self,
        operator: u32,
        request: GpuWorkRequest,
        wait: Duration,
    ) -> Result<GpuWork, ApiError> {
        let mut taken = Ok(());
        self.0.send_modify(|state| taken = state.take_nonce(operator, request, wait));
        taken?;
        let done = |state: &State| match (&state.steps[request.phase as usize].work, state.check()) {
            (Some(work), _) => Some(Ok(work.clone())),
            (None, checked) => checked.err().map(Err),
        };
        self.until(done).await
    }

    /// Opens a card's commitments, once for each operator that has taken part in both phases.
    ///
    /// # Errors
    /// 409 for others, and when the card fails.
    pub async fn open(
        self: Arc<Self>,
        operator: u32,
        request: GpuOpeningRequest,
    ) -> Result<Opening, ApiError> {
        let mut card = Err(too_early());
        self.0.send_modify(|state| card = state.take_question(operator, request.card));
        let card = card?;
        // In a task of its own, since the card's reply must be read even if the operator goes away.
        let opening = tokio::spawn(async move {
            let mut card = card.lock().await;
            let opened = match &mut *card {
                Some(card) => card.open(request.nonce.0).await.map_err(|error| error.to_string()),
                None => Err("the card has failed before".to_owned()),
            };
            card.take_if(|_| opened.is_err());
            self.0.send_modify(|state| state.answered += 1);
            opened.map_err(|message| ApiError::conflict("driver", message, ""))
        });
        opening.await.map_err(|error| ApiError::internal(&error))?
    }

    async fn work_on_phases(
        &self,
        runners: &Runners,
        seed: [u8; 32],
        time: Duration,
    ) -> Result<(), RunnerError> {
        let mut cards = runners.fill(seed).await?;
        let described =
            cards.iter().map(|card| GpuCard { model: runners.model, info: card.info.clone() }).collect();
        self.0.send_modify(|state| state.cards = described);
        for phase in [Phase::Products, Phase::Walks] {
            let mut work = GpuWork { nonces: self.gather(phase).await, commitments: Vec::new() };
            let nonce = work.nonce();
            let working: Vec<_> = cards.iter_mut().map(|card| card.work(phase, nonce, time)).collect();
            work.commitments = try_join_all(working).await?;
            self.0.send_modify(|state| {
                state.steps[phase as usize].work = Some(work);
                if phase == Phase::Walks {
                    state.finished = cards.drain(..).map(|card| Arc::new(Mutex::new(Some(card)))).collect();
                }
            });
        }
        Ok(())
    }

    /// Waits for the nonces of all operators that took part so far, but not beyond the deadline.
    async fn gather(&self, phase: Phase) -> BTreeMap<u32, B256> {
        let index = phase as usize;
        let deadline = self.until(|state| state.steps[index].deadline).await;
        let has_all =
            |state: &State| (state.steps[index].nonces.len() == state.expected(phase).len()).then_some(());
        // An error means that some are too late.
        let _ = tokio::time::timeout_at(deadline, self.until(has_all)).await;
        self.0.send_modify(|state| state.steps[index].has_begun = true);
        self.0.borrow().steps[index].nonces.clone()
    }

    async fn until<T>(&self, find: impl Fn(&State) -> Option<T>) -> T {
        let mut changes = self.0.subscribe();
        loop {
            if let Some(found) = find(&changes.borrow_and_update()) {
                return found;
            }
            // The sender is `self`, so it is still there.
            let _ = changes.changed().await;
        }
    }
}

impl State {
    fn check(&self) -> Result<(), ApiError> {
        self.failure.clone().map_or(Ok(()), |reason| Err(ApiError::because(reason)))
    }

    /// The operators that may send a nonce for a phase.
    fn expected(&self, phase: Phase) -> BTreeSet<u32> {
        match phase {
            Phase::Products if !self.cards.is_empty() => self.joined.clone(),
            Phase::Walks if self.steps[0].work.is_some() => self.steps[0].nonces.keys().copied().collect(),
            _ => BTreeSet::new(),
        }
    }

    fn take_nonce(&mut self, operator: u32, request: GpuWorkRequest, wait: Duration) -> Result<(), ApiError> {
        self.check()?;
        if !self.expected(request.phase).contains(&operator) {
            return Err(too_early());
        }
        let step = &mut self.steps[request.phase as usize];
        if step.has_begun || step.nonces.contains_key(&operator) {
            let message = "this phase has begun, or has a nonce of this operator";
            return Err(ApiError::conflict(
                "too_late",
                message,
                "send one nonce, when the other operators do",
            ));
        }
        step.nonces.insert(operator, request.nonce);
        step.deadline.get_or_insert(Instant::now() + wait);
        Ok(())
    }

    fn take_question(&mut self, operator: u32, card: u32) -> Result<Arc<Mutex<Option<Card>>>, ApiError> {
        self.check()?;
        if self.asked.contains(&(operator, card)) {
            return Err(ApiError::conflict("too_late", "this card was opened for this operator", "ask once"));
        }
        let found = self.finished.get(card as usize).filter(|_| self.steps[1].nonces.contains_key(&operator));
        let found = Arc::clone(found.ok_or_else(too_early)?);
        self.asked.insert((operator, card));
        Ok(found)
    }
}

pub(super) fn too_early() -> ApiError {
    let hint =
        "join, wait until the cards are ready, ask for products and then walks, and open the listed cards";
    ApiError::conflict("too_early", "the check of the GPUs is not at this step", hint)
}
