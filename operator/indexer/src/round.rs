//! A vault's work: heartbeats in each round; the chain, audits and rent in some.

use std::sync::Arc;
use std::sync::atomic::Ordering::SeqCst;
use std::time::{Duration, Instant};

use futures::future::join_all;
use iono_storage_api::{Attach, Code, FundView, HolderHealth, HolderState, Refusal, database};
use iono_vault::Head;

use crate::member::MAX_STRIKES;
use crate::vault::Vault;

/// What a round has found of a holder that answers.
#[derive(Clone, Copy)]
struct Visit {
    provider: u32,
    is_audited: bool,
    has_journal: bool,
}

impl Vault {
    pub(crate) async fn run(self: Arc<Self>) {
        let settings = &self.parts.settings;
        let (mut audited_at, mut needs_repair) = (None::<Instant>, true);
        loop {
            let is_due = audited_at.is_none_or(|at| at.elapsed().as_secs() >= settings.audit_seconds.get());
            let outcome = async {
                let view = if is_due { Some(self.parts.market.fund(self.id).await?) } else { None };
                let outcome = self.round(view, &mut needs_repair).await;
                // A new vault tries again in each round, until enough holders have taken it.
                let taken = self.members().values().filter(|member| member.price.is_some()).count();
                if is_due && taken >= self.descriptor().replicas.into() {
                    audited_at = Some(Instant::now());
                }
                outcome
            };
            let problem = outcome.await.err().map(|refusal| refusal.message);
            if problem.is_some() && problem != *self.problem.lock() {
                tracing::warn!(vault = %self.id, problem, "a round was not complete");
            }
            if is_due || problem.is_some() {
                *self.problem.lock() = problem;
            }
            let pause = Duration::from_secs(settings.heartbeat_seconds.get());
            if tokio::time::timeout(pause, self.wake.notified()).await.is_ok() {
                audited_at = None;
            }
        }
    }

    /// Does all that it can, and returns the first failure.
    async fn round(&self, mut view: Option<FundView>, needs_repair: &mut bool) -> Result<(), Refusal> {
        let (mut outcome, registration) = (Ok(()), self.registrations.load(SeqCst));
        if let Some(view) = &mut view {
            if view.fund.settings.manager != self.parts.sender.address() {
                return Err(Code::Forbidden
                    .because("the fund has another manager, or none: `iono storage init` names one"));
            }
            self.adopt(view).await?;
            outcome = self.recruit(view).await;
            outcome = outcome.and(self.open_channels(view).await);
        }
        let (members, counted) = (self.members(), self.counted());
        let states = join_all(members.keys().map(|provider| self.heartbeat(*provider, view.as_ref()))).await;
        let states = states.into_iter().collect::<Result<Vec<_>, _>>()?.into_iter().flatten();
        let journal = match self.journal_end().await {
            Ok(journal) => journal,
            Err(refusal) => return outcome.and(Err(refusal)),
        };
        let visits =
            join_all(states.map(|(provider, state)| self.visit(provider, state, journal, view.is_some())))
                .await;
        let visits: Vec<Visit> = visits.into_iter().collect::<Result<_, _>>()?;

        if view.is_some() {
            self.settled.store(registration, SeqCst);
        }
        // Before the repair, which needs holders that are paid, and takes long.
        if let Some(view) = &mut view {
            let audited: Vec<_> =
                visits.iter().filter(|visit| visit.is_audited).map(|visit| visit.provider).collect();
            outcome = outcome.and(self.pay(view, &audited).await);
        }
        if *needs_repair
            || view.is_some()
            || counted != self.counted()
            || self.counted().len() < members.len()
        {
            let repaired = self.repair().await;
            *needs_repair = repaired.is_err();
            outcome = outcome.and(repaired);
        }
        match &view {
            Some(view) => {
                outcome.and(self.release(view, visits.iter().filter(|visit| visit.has_journal).count()).await)
            }
            None => outcome,
        }
    }

    /// The head, and the id of the newest slice.
    async fn journal_end(&self) -> Result<(Head, i64), Refusal> {
        let mut is_caught_up = self.is_caught_up.lock().await;
        if !*is_caught_up {
            self.catch_up().await?;
            *is_caught_up = true;
        }
        let newest =
            sqlx::query_scalar("SELECT COALESCE(MAX(id), 0) FROM slices").fetch_one(self.database()).await?;
        Ok((database::head(self.database(), self.id).await?, newest))
    }

    /// `None` if the holder does not answer, or has failed.
    async fn heartbeat(
        &self,
        provider: u32,
        view: Option<&FundView>,
    ) -> Result<Option<(u32, HolderState)>, Refusal> {
        let mut asked = self.ask(provider).await;
        if asked.is_err()
            && view.is_some()
            && let Ok(endpoint) = self.parts.market.find_holder(provider).await
        {
            self.update(provider, |member| member.endpoint = Some(endpoint)).await?;
            asked = self.ask(provider).await;
        }
        let state = match asked {
            Ok(state) => state,
            Err(refusal) => {
                let now = iono_identity::unix_now();
                if self
                    .update(provider, |member| _ = member.silent_since.get_or_insert(now))
                    .await?
                    .silent_since
                    == Some(now)
                {
                    tracing::warn!(vault = %self.id, provider, %refusal, "a holder does not answer");
                }
                return Ok(None);
            }
        };
        let max_price = self.descriptor().max_price;
        let member = self
            .update(provider, |member| {
                // In whole 16 MiB, so that few heartbeats write.
                (member.silent_since, member.free) = (None, state.free >> 24 << 24);
                if member.price.unwrap_or(state.price) > max_price {
                    member.strikes = MAX_STRIKES;
                }
            })
            .await?;
        if let Some(view) = view.filter(|_| member.price.is_none()) {
            self.note_terms(provider, &state, view).await?;
        }
        Ok((self.health(&member) != HolderHealth::Failed).then_some((provider, state)))
    }

    async fn ask(&self, provider: u32) -> Result<HolderState, Refusal> {
        let (holder, descriptor) = (self.holder(provider)?, self.signed.lock().clone());
        match holder.state().await {
            Ok(state) if state.descriptor.descriptor.revision >= descriptor.descriptor.revision => {
                return Ok(state);
            }
            Err(refusal) if refusal.code == Code::Unavailable => return Err(refusal),
            _ => {}
        }
        let salt = self.members().get(&provider).and_then(|member| member.channel).unwrap_or_default();
        holder.attach(&Attach { descriptor, channel: self.channel_key(provider, salt) }).await
    }

    /// Gives a holder the journal, and audits it if that is due.
    async fn visit(
        &self,
        provider: u32,
        state: HolderState,
        journal: (Head, i64),
        audits: bool,
    ) -> Result<Visit, Refusal> {
        let (holder, head) = (self.holder(provider)?, journal.0);
        let pushed = if state.head == head || head.number == 0 {
            Ok(())
        } else {
            self.push(&holder, state.head.number, head).await.map(drop)
        };
        let is_audited = audits
            && self.reconcile(provider, &holder, journal).await.is_ok()
            && self.audit(provider, &holder).await?;
        // A holder that is unpaid or full refuses commits, and still keeps its pieces.
        let is_excused =
            pushed.as_ref().err().is_none_or(|refusal| matches!(refusal.code, Code::Unpaid | Code::Full));
        if audits {
            let is_clean = is_audited && is_excused;
            self.update(provider, |member| member.strikes = if is_clean { 0 } else { member.strikes + 1 })
                .await?;
        }
        Ok(Visit { provider, is_audited, has_journal: pushed.is_ok() })
    }
}
