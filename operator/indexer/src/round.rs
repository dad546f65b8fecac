//! A vault's work: heartbeats in each round; the chain, audits, traffic and rent in some.

use std::num::NonZeroU64;
use std::sync::Arc;
use std::sync::atomic::Ordering::SeqCst;
use std::time::{Duration, Instant};

use alloy::primitives::U256;
use iono_storage_api::{FundView, Refusal};
use iono_vault::Head;

use crate::heartbeat::{States, Visit};
use crate::repair;
use crate::vault::Vault;
use crate::verdict::Verdict;

/// What one round leaves to the next.
#[derive(Default)]
struct Schedule {
    audited_at: Option<Instant>,
    cycle_began_at: Option<Instant>,
    /// The holders that counted at the last repair that did not run out of time.
    repaired_with: Option<Vec<u32>>,
}

fn is_due(last: Option<Instant>, seconds: NonZeroU64) -> bool {
    last.is_none_or(|at| at.elapsed().as_secs() >= seconds.get())
}

impl Vault {
    pub(crate) async fn run(self: Arc<Self>) {
        let (settings, mut schedule) = (&self.parts.settings, Schedule::default());
        loop {
            let audits = is_due(schedule.audited_at, settings.audit_seconds);
            let problem = self.round(audits, &mut schedule).await.err().map(|refusal| refusal.message);
            if problem.is_some() && problem != *self.problem.lock() {
                tracing::warn!(vault = %self.id, problem, "a round was not complete");
            }
            if audits || problem.is_some() {
                *self.problem.lock() = problem;
            }
            let pause = Duration::from_secs(settings.heartbeat_seconds.get());
            if tokio::time::timeout(pause, self.wake.notified()).await.is_ok() {
                schedule.audited_at = None;
            }
        }
    }

    /// Does all that it can, and returns the first failure.
    async fn round(&self, audits: bool, schedule: &mut Schedule) -> Result<(), Refusal> {
        let (mut outcome, mut view, registration) = (Ok(()), None, self.registrations.load(SeqCst));
        if audits {
            // Repairs go on while the RPC is down.
            view = self.parts.market.fund(self.id).await.map_err(|error| outcome = Err(error.into())).ok();
        }
        if let Some(view) = &mut view {
            outcome = self.redeem_fee(view).await;
            let is_manager = self.take_charge(view).await;
            // Soon after a registration, the RPC may not show the manager yet.
            if !matches!(is_manager, Ok(true))
                && self.registered_at.lock().elapsed() > Duration::from_secs(600)
            {
                schedule.audited_at = Some(Instant::now());
            }
            if is_manager? {
                outcome = outcome.and(self.choose_holders(view).await);
            }
        }
        if self.is_dismissed.load(SeqCst) {
            return outcome;
        }
        let mut states = self.heartbeats(view.is_some()).await?;
        if let Some(view) = &view {
            if self.has_older_database(&states, view).await? {
                tracing::warn!(vault = %self.id, "the database lacks payments; taking them from the holders");
                self.reset_accounts().await?;
                states = self.heartbeats(true).await?;
            }
            self.note_terms(&states, view).await?;
        }
        let head = match self.journal_end().await {
            Ok(head) => head,
            Err(refusal) => return outcome.and(Err(refusal)),
        };
        let visits = self.visit_all(&states, head, view.is_some()).await?;
        if view.is_some() {
            self.settled.store(registration, SeqCst);
            // A new vault tries again in each round, until enough holders have taken it.
            if self.members().values().filter(|member| member.prices.is_some()).count()
                >= self.descriptor().needed_holders()
            {
                schedule.audited_at = Some(Instant::now());
            }
        }
        // Before the repair, which needs holders that are paid, and takes long.
        if view.is_some() || is_due(schedule.cycle_began_at, self.parts.settings.cycle_seconds) {
            schedule.cycle_began_at = Some(Instant::now());
            outcome = outcome.and(self.settle(view.as_mut(), &states, &visits).await);
        }
        let counted = Some(self.counted());
        let is_answered = |visit: &Visit| visit.verdict.is_some_and(|verdict| verdict != Verdict::Unanswered);
        let has_answered_audits = visits.iter().any(is_answered);
        if schedule.repaired_with != counted || has_answered_audits {
            let (start, repaired) = (Instant::now(), self.repair().await);
            self.note_repair(repaired.is_ok());
            // One that has failed waits for the next audit, since each attempt costs traffic.
            schedule.repaired_with = counted.filter(|_| start.elapsed() < repair::MAX_TIME);
            outcome = outcome.and(repaired);
        }
        // Releases count only the copies of holders that have answered their audit. They follow a late answer too, or a
        // holder could prevent them by being late each time.
        if view.is_some() || has_answered_audits {
            outcome = outcome.and(self.release_holders_and_copies(view, &visits).await);
        }
        outcome
    }

    async fn release_holders_and_copies(
        &self,
        view: Option<FundView>,
        visits: &[Visit],
    ) -> Result<(), Refusal> {
        let view = match view {
            Some(view) => view,
            None => self.parts.market.fund(self.id).await?,
        };
        let of_holders = self.release(&view, visits).await;
        let of_copies = self.release_surplus().await;
        of_holders.and(of_copies)
    }

    async fn choose_holders(&self, view: &mut FundView) -> Result<(), Refusal> {
        self.adopt(view).await?;
        let mut outcome = self.open_fee_channel(view).await;
        // A vault that has holders is kept, also when the fee cannot be reserved.
        if outcome.is_ok() || !self.members().is_empty() {
            outcome = outcome.and(self.recruit(view).await).and(self.open_channels(view).await);
        }
        outcome.and(self.end_old_channels(view).await)
    }

    /// Pays traffic; with the view of an audit, also rent.
    async fn settle(
        &self,
        audited: Option<&mut FundView>,
        states: &States,
        visits: &[Visit],
    ) -> Result<(), Refusal> {
        let (members, audits, mut own_view) = (self.members(), audited.is_some(), None);
        let senders: Vec<_> =
            states.iter().filter(|(provider, state)| members[provider].has_new_traffic(state)).collect();
        let view = match audited {
            // If nobody answers, the fault is likely the indexer's.
            _ if states.is_empty() => return Ok(()),
            Some(view) => view,
            None if senders.is_empty() => return Ok(()),
            None => own_view.insert(self.parts.market.fund(self.id).await?),
        };
        let (mut outcome, mut earned) = (Ok(()), U256::ZERO);
        if audits {
            earned = self.count_rent(view, states, visits).await?;
        }
        for (provider, state) in senders {
            outcome =
                outcome.and(self.count_traffic(view, *provider, state).await.map(|amount| earned += amount));
        }
        let spare = self.spare_money(view);
        for (provider, state) in states {
            outcome = outcome.and(self.pay(view, *provider, state, spare).await);
        }
        outcome = outcome.and(self.count_fee(view, earned).await).and(self.show_activity(view).await);
        if audits { self.reserve_deposits(view).await.and(outcome) } else { outcome }
    }

    fn note_repair(&self, is_complete: bool) {
        let change = f64::from(u8::from(!is_complete))
            - f64::from(u8::from(self.is_degraded.swap(!is_complete, SeqCst)));
        metrics::gauge!("iono_indexer_degraded_vaults").increment(change);
    }

    async fn journal_end(&self) -> Result<Head, Refusal> {
        let mut is_caught_up = self.is_caught_up.lock().await;
        if !*is_caught_up {
            self.catch_up().await?;
            *is_caught_up = true;
        }
        self.head().await
    }
}
