//! The present slot: accepted secrets, and progress of the challenge.

use std::net::IpAddr;

use alloy::primitives::B256;
use iono_lease_api::{ApiError, ChallengeState, ChallengeStatus, ErrorBody};
use iono_puzzle::{Commitment, Puzzle};
use iono_slots::{now, sleep_until};
use iono_store::{SharedStore, StoreError};
use iono_telemetry::fail_point;
use parking_lot::RwLock;
use tokio::sync::{Mutex, Notify};
use tokio_util::sync::CancellationToken;

use super::assignment::Assignment;
use super::record::Record;

/// A slot in which this provider is checked.
pub(super) struct ActiveSlot {
    pub(super) assignment: Assignment,
    /// Cancelled when the next slot begins, or when a re-org changes the plan.
    pub(super) token: CancellationToken,
    store: SharedStore,
    /// `None` when the provider only answers heartbeats.
    record: Mutex<Option<Record>>,
    secret_came: Notify,
    /// Address of the container that has the solution.
    solver: RwLock<Option<IpAddr>>,
}

impl ActiveSlot {
    /// Continues with what was stored before a restart.
    pub(super) async fn open(
        assignment: Assignment,
        store: SharedStore,
        token: CancellationToken,
    ) -> Result<Self, StoreError> {
        let record = match assignment.task() {
            Some(task) => Some(Record::open(&store, assignment.slot, assignment.seed, task.size).await?),
            None => None,
        };
        Ok(Self {
            assignment,
            token,
            store,
            record: Mutex::new(record),
            secret_came: Notify::new(),
            solver: RwLock::default(),
        })
    }

    /// Accepts an operator's secret. It is stored before that is acknowledged, since the operator then expects it
    /// in the puzzle.
    pub(super) async fn put_secret(&self, operator: u32, secret: B256) -> Result<(), ApiError> {
        self.assignment.check_secret(operator, secret)?;
        let mut record = self.record.lock().await;
        let known = record.as_mut().ok_or_else(|| self.not_challenged())?;
        if known.secrets.contains_key(&operator) {
            return Ok(());
        }
        if known.state != ChallengeState::Gathering {
            let message = format!("the puzzle of slot {} is determined already", self.assignment.slot);
            return Err(ApiError::conflict("too_late", message, "send the next slot's secret earlier"));
        }
        let mut next = known.clone();
        next.secrets.insert(operator, secret);
        next.save(&self.store).await.map_err(|error| ApiError::internal(&error))?;
        *known = next;
        fail_point("host.challenge.secret_stored");
        self.secret_came.notify_one();
        Ok(())
    }

    /// Waits for the operators' secrets and returns the puzzle that depends on them. Never returns without a task
    /// or with too few secrets.
    pub(super) async fn puzzle(&self) -> Puzzle {
        let mut is_late = false;
        loop {
            if let Some(puzzle) = self.determine_puzzle(is_late).await {
                return puzzle;
            }
            tokio::select! {
                () = self.secret_came.notified() => {}
                () = sleep_until(self.assignment.times.secrets_until), if !is_late => is_late = true,
            }
        }
    }

    /// The puzzle, unless further secrets are waited for. None is accepted afterwards.
    async fn determine_puzzle(&self, is_late: bool) -> Option<Puzzle> {
        let mut record = self.record.lock().await;
        let record = record.as_mut()?;
        if record.state == ChallengeState::Gathering {
            let count = record.secrets.len();
            let is_complete = is_late || count == self.assignment.secrets_possible();
            if !is_complete || !self.assignment.are_enough(&record.secrets) {
                return None;
            }
        }
        (record.state, record.reason) = (ChallengeState::Working, None);
        self.write_down(record).await;
        self.assignment.puzzle(&record.secrets)
    }

    /// Notes that the container at `solver` has solved the puzzle.
    pub(super) async fn solved(&self, solver: IpAddr, commitment: Commitment) {
        *self.solver.write() = Some(solver);
        self.change(|record| {
            (record.state, record.commitment) = (ChallengeState::Ready, Some(commitment));
        })
        .await;
    }

    /// Notes why there is no solution, or no longer.
    pub(super) async fn failed(&self, reason: ErrorBody) {
        *self.solver.write() = None;
        self.change(|record| (record.state, record.reason) = (ChallengeState::Failed, Some(reason))).await;
    }

    /// Counts an answer to an operator.
    pub(super) async fn answered(&self) {
        self.change(|record| record.answers += 1).await;
    }

    async fn change(&self, change: impl FnOnce(&mut Record)) {
        if let Some(record) = self.record.lock().await.as_mut() {
            change(record);
            self.write_down(record).await;
        }
    }

    async fn write_down(&self, record: &Record) {
        if let Err(error) = record.save(&self.store).await {
            tracing::warn!(%error, "the progress of a challenge cannot be written down");
        }
    }

    /// Address of the container that has the solution.
    ///
    /// # Errors
    /// 409 with the reason when there is none.
    pub(super) async fn solver(&self) -> Result<IpAddr, ApiError> {
        if let Some(reason) = self.record.lock().await.as_ref().and_then(|record| record.reason.clone()) {
            return Err(ApiError::because(reason));
        }
        if now() >= self.assignment.work_ends_at() {
            let message = format!("the time for questions in slot {} is over", self.assignment.slot);
            return Err(ApiError::conflict("too_late", message, "ask earlier in the next slot"));
        }
        let unsolved = || ApiError::conflict("not_solved", "the puzzle is not solved yet", "ask again later");
        self.solver.read().ok_or_else(unsolved)
    }

    /// The challenge as operators see it.
    pub(super) async fn status(&self) -> Result<ChallengeStatus, ApiError> {
        let record = self.record.lock().await.clone().ok_or_else(|| self.not_challenged())?;
        let Record { state, reason, secrets, size, commitment, .. } = record;
        Ok(ChallengeStatus { state, reason, secrets, size, commitment })
    }

    fn not_challenged(&self) -> ApiError {
        let message = format!("this provider is not challenged in slot {}", self.assignment.slot);
        ApiError::not_found(message, "it answers heartbeats")
    }
}

#[cfg(test)]
mod tests {
    use super::super::assignment::tests::{assignment, chain};
    use super::*;
    use iono_challenge::Step;

    async fn store() -> SharedStore {
        iono_store::connect("sqlite::memory:", "challenges").await.unwrap()
    }

    async fn open(store: &SharedStore) -> ActiveSlot {
        ActiveSlot::open(assignment(), store.clone(), CancellationToken::new()).await.unwrap()
    }

    fn secret(operator: u8) -> B256 {
        chain(operator).secret(assignment().slot, Step::Puzzle).unwrap()
    }

    /// The slot is long over, so that nobody waits for late operators.
    #[tokio::test]
    async fn acknowledged_secrets_are_in_the_puzzle_also_after_a_restart() {
        let store = store().await;
        let before = open(&store).await;
        before.put_secret(1, secret(1)).await.unwrap();
        before.put_secret(2, secret(2)).await.unwrap();
        assert!(before.determine_puzzle(true).await.is_none(), "two secrets are too few");

        let after = open(&store).await;
        after.put_secret(3, secret(3)).await.unwrap();
        let puzzle = after.puzzle().await;
        let secrets = [1_u8, 2, 3].map(|operator| (u32::from(operator), secret(operator))).into();
        assert_eq!(Some(puzzle), assignment().puzzle(&secrets));
        assert_eq!(after.status().await.unwrap().secrets, secrets);

        // Secrets that come later change nothing.
        let again = open(&store).await;
        again.put_secret(1, secret(1)).await.unwrap();
        assert_eq!(again.status().await.unwrap().state, ChallengeState::Working);
        assert_eq!(again.puzzle().await, puzzle);
    }

    #[tokio::test]
    async fn late_secrets_are_refused_and_failures_are_explained() {
        let slot = open(&store().await).await;
        for operator in [1_u8, 2] {
            slot.put_secret(operator.into(), secret(operator)).await.unwrap();
        }
        slot.change(|record| record.state = ChallengeState::Working).await;
        assert_eq!(slot.put_secret(3, secret(3)).await.unwrap_err().body.code, "too_late");
        assert_eq!(slot.solver().await.unwrap_err().body.code, "too_late");
        let reason = ErrorBody { code: "no_room".into(), message: "cpu".to_owned(), hint: String::new() };
        slot.failed(reason.clone()).await;
        let error = slot.solver().await.unwrap_err();
        assert_eq!((error.status.as_u16(), error.body), (409, reason));
    }
}
