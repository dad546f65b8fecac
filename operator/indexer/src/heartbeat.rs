//! Asks each holder for its state, and gives it what it lacks.

use std::collections::BTreeMap;
use std::time::Instant;

use alloy::primitives::aliases::U160;
use futures::future::join_all;
use iono_identity::unix_now;
use iono_storage_api::{Attach, Code, HolderState, Refusal, STORAGE};
use iono_vault::Head;

use crate::audit::Audit;
use crate::open_audit::OpenAudit;
use crate::proof::Questions;
use crate::vault::Vault;
use crate::verdict::Verdict;

/// The holders that have answered in a round.
pub(crate) type States = BTreeMap<u32, HolderState>;

/// What a round has found of a holder that answers.
pub(crate) struct Visit {
    pub(crate) provider: u32,
    /// `None` if no audit was due.
    pub(crate) verdict: Option<Verdict>,
    /// It has proven its data on questions that it did not know before.
    pub(crate) earns_rent: bool,
    pub(crate) has_journal: bool,
}

impl Vault {
    pub(crate) async fn heartbeats(&self, audits: bool) -> Result<States, Refusal> {
        let states =
            join_all(self.members().into_keys().map(|provider| self.heartbeat(provider, audits))).await;
        let states: States = states.into_iter().filter_map(Result::transpose).collect::<Result<_, _>>()?;
        *self.failing.lock() =
            self.members().into_keys().filter(|provider| !states.contains_key(provider)).collect();
        if states.is_empty() {
            let members = self.members().into_iter().filter(|(_, member)| member.prices.is_some());
            self.excuse(members.map(|(provider, _)| provider).collect()).await?;
        }
        Ok(states)
    }

    /// Gives the holders that have answered the journal, and audits those for which that is due.
    pub(crate) async fn visit_all(
        &self,
        states: &States,
        head: Head,
        is_audit_round: bool,
    ) -> Result<Vec<Visit>, Refusal> {
        let visits =
            states.iter().map(|(provider, state)| self.visit(*provider, state, head, is_audit_round));
        let visits: Vec<Visit> = join_all(visits).await.into_iter().collect::<Result<_, _>>()?;
        if visits.iter().all(|visit| visit.verdict == Some(Verdict::Unanswered)) {
            self.excuse(states.keys().copied().collect()).await?;
        }
        Ok(visits)
    }

    /// Lets the silence of these holders begin anew. If nobody answers, the fault is likely the indexer's, and nobody is
    /// replaced for it.
    async fn excuse(&self, providers: Vec<u32>) -> Result<(), Refusal> {
        for provider in providers {
            self.update(provider, |member| {
                member.unreachable_since = Some(unix_now());
                member.is_silent = false;
            })
            .await?;
        }
        Ok(())
    }

    async fn visit(
        &self,
        provider: u32,
        state: &HolderState,
        head: Head,
        is_audit_round: bool,
    ) -> Result<Visit, Refusal> {
        let holder = self.holder(provider)?;
        let pushed = if state.head == head || head.number == 0 {
            Ok(())
        } else {
            self.push(&holder, state.head.number, head).await.map(drop)
        };
        let mut visit = Visit { provider, verdict: None, earns_rent: false, has_journal: pushed.is_ok() };
        let member = self.members().remove(&provider).unwrap_or_default();
        let open_audit = self.open_audits.lock().get(&provider).copied();
        let began_at = Instant::now();
        let is_due = is_audit_round || open_audit.is_none_or(|audit| audit.is_due(member.health(), began_at));
        if !member.owes_audit || !is_due {
            return Ok(visit);
        }

        // Whether it has a right to call the vault unpaid shows when it is paid.
        let of_push = if state.is_unpaid { Verdict::Passed } else { Verdict::of_answer(&pushed) };
        // Only a refusal excuses a short journal. A holder that does not answer will be asked about all of it.
        let has_refused = pushed.is_err() && of_push != Verdict::Unanswered;
        let its_head = if has_refused && state.head.number <= head.number { state.head } else { head };
        let questions =
            open_audit.map_or_else(|| Questions::random(its_head.number), |audit| audit.questions);
        let of_proofs = match of_push {
            Verdict::Unanswered => Verdict::Unanswered,
            _ => Audit { vault: self, provider, holder: &holder, questions }.run(its_head).await?,
        };
        let verdict = of_proofs.max(of_push);
        let attempt = OpenAudit::after_attempt(questions, began_at, Instant::now());
        self.note_verdict(provider, verdict, attempt).await?;
        visit.verdict = Some(verdict);
        // A holder has had time to fetch the answers to repeated questions from elsewhere.
        visit.earns_rent = of_proofs == Verdict::Passed && open_audit.is_none();
        Ok(visit)
    }

    async fn note_verdict(&self, provider: u32, verdict: Verdict, attempt: OpenAudit) -> Result<(), Refusal> {
        self.open_audits.lock().remove(&provider);
        match verdict {
            Verdict::Passed => {}
            Verdict::Unanswered => {
                self.open_audits.lock().insert(provider, attempt);
                tracing::warn!(vault = %self.id, provider, "an audit got no answer, and will be repeated");
                metrics::counter!("iono_indexer_unanswered_audits_total").increment(1);
            }
            Verdict::Failed => {
                tracing::warn!(vault = %self.id, provider, "an audit failed");
                metrics::counter!("iono_indexer_failed_audits_total").increment(1);
            }
        }
        let silence_seconds = self.parts.settings.silence_seconds.get();
        self.update(provider, |member| member.note_verdict(verdict, unix_now(), silence_seconds)).await?;
        Ok(())
    }

    /// `None` if the holder does not answer.
    async fn heartbeat(&self, provider: u32, audits: bool) -> Result<Option<(u32, HolderState)>, Refusal> {
        let mut asked = self.ask(provider).await;
        if asked.is_err()
            && audits
            && let Ok(endpoint) = self.parts.market.find_service(provider, STORAGE).await
        {
            self.update(provider, |member| member.endpoint = Some(endpoint)).await?;
            asked = self.ask(provider).await;
        }
        let silence_seconds = self.parts.settings.silence_seconds.get();
        self.update(provider, |member| {
            match &asked {
                Ok(state) => member.note_heartbeat(state.free),
                Err(refusal) => {
                    if member.unreachable_since.is_none() {
                        tracing::warn!(vault = %self.id, provider, %refusal, "a holder does not answer");
                    }
                    member.note_no_answer(unix_now(), silence_seconds);
                }
            }
            member.owes_audit |= audits;
        })
        .await?;
        Ok(asked.ok().map(|state| (provider, state)))
    }

    async fn ask(&self, provider: u32) -> Result<HolderState, Refusal> {
        let (holder, descriptor) = (self.holder(provider)?, self.signed.lock().clone());
        let member = self.members().remove(&provider).unwrap_or_default();
        match holder.state().await {
            // At first it is attached in any case, which has it read who manages the fund.
            Ok(state)
                if member.prices.is_some()
                    && state.descriptor.descriptor.revision >= descriptor.descriptor.revision =>
            {
                Ok(state)
            }
            Err(refusal) if refusal.code == Code::Unavailable => Err(refusal),
            _ => {
                holder
                    .attach(&Attach {
                        descriptor,
                        channel: self.channel_key(U160::from(provider), &member.account),
                    })
                    .await
            }
        }
    }
}
