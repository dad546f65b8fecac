//! Visits each holder that has answered a round's heartbeat: gives it the commits that it lacks, and audits it if it
//! owes an audit.
//!
//! [`rules`] says when an audit is due and what its result is worth. [`attempt`] has the checks themselves.
//! [`Member::note_verdict`](crate::member::Member::note_verdict) turns a verdict into the holder's health.

mod attempt;
mod questions;
pub(crate) mod rules;
mod unused;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::future::join_all;
use iono_storage_api::{Holder, HolderState, Refusal};
use iono_time::unix_now;
use iono_vault::{Head, Piece};
use parking_lot::Mutex;

use self::attempt::Attempt;
use self::questions::Questions;
use self::rules::{OpenAudit, Push, Visit};
use crate::vault::Vault;
use crate::verdict::Verdict;
use crate::{heartbeat, journal};

/// Longest time for an audit. Half of it may go to new copies; the others wait for the next audit.
const MAX_AUDIT_TIME: Duration = Duration::from_secs(600);
/// New copies after which an audit leaves the others to the next. A holder gives 65,536 free proofs in one of its rounds.
const MAX_NEW_COPIES: usize = 30_000;
/// Requests for proofs that one holder gets at the same time.
const PROOFS_AT_ONCE: usize = 8;

/// The holder that an audit is about, and what it is asked.
#[derive(Clone, Copy)]
struct Subject<'a> {
    vault: &'a Vault,
    provider: u32,
    holder: &'a Holder,
    questions: Questions,
}

impl Subject<'_> {
    /// Asks for the block that the questions choose in a piece.
    async fn prove(self, piece: Piece) -> Verdict {
        Verdict::of_answer(&self.holder.audit(piece, self.questions.byte_in(piece)).await)
    }
}

pub(crate) struct Auditor {
    vault: Arc<Vault>,
    /// The audits that holders have left unanswered, by provider.
    open_audits: Mutex<BTreeMap<u32, OpenAudit>>,
}

impl Auditor {
    pub(crate) fn new(vault: Arc<Vault>) -> Self {
        Self { vault, open_audits: Mutex::default() }
    }

    /// Visits the holders in `states` at the same time. `head` is that of the indexer's journal.
    pub(crate) async fn visit_all(
        &self,
        states: &heartbeat::States,
        head: Head,
        is_audit_round: bool,
    ) -> Result<Vec<Visit>, Refusal> {
        let visiting =
            states.iter().map(|(provider, state)| self.visit(*provider, state, head, is_audit_round));
        let visits: Vec<Visit> = join_all(visiting).await.into_iter().collect::<Result<_, _>>()?;
        if rules::are_all_unanswered(&visits) {
            heartbeat::excuse(&self.vault, states.keys().copied().collect()).await?;
        }
        Ok(visits)
    }

    /// Drops the open audit of a holder that has left the vault.
    pub(crate) fn forget(&self, provider: u32) {
        self.open_audits.lock().remove(&provider);
    }

    async fn visit(
        &self,
        provider: u32,
        state: &HolderState,
        head: Head,
        is_audit_round: bool,
    ) -> Result<Visit, Refusal> {
        let vault = &*self.vault;
        let holder = vault.members.holder(provider)?;
        let push = if state.head == head || head.number == 0 {
            Push::Taken
        } else {
            Push::of_answer(&journal::push(vault, &holder, state.head.number, head).await, state.is_unpaid)
        };

        let member = vault.members.get(provider).unwrap_or_default();
        let open_audit = self.open_audits.lock().get(&provider).copied();
        let began_at = Instant::now();
        if !rules::is_audit_due(&member, open_audit.as_ref(), is_audit_round, began_at) {
            return Ok(Visit::without_audit(provider, push));
        }

        let audited_head = push.head_to_audit(head, state.head);
        let questions = match open_audit {
            Some(open_audit) => open_audit.questions,
            None => Questions::random(audited_head.number),
        };
        let proofs = if push == Push::Unanswered {
            Verdict::Unanswered
        } else {
            Attempt::new(Subject { vault, provider, holder: &holder, questions }, audited_head).run().await?
        };
        let visit = Visit::after_audit(provider, push, proofs, open_audit.as_ref());
        if let Some(verdict) = visit.verdict {
            self.note_verdict(
                provider,
                verdict,
                OpenAudit::after_attempt(questions, began_at, Instant::now()),
            )
            .await?;
        }
        Ok(visit)
    }

    /// Records a verdict. `attempt` is kept for a repetition if it got no answer.
    async fn note_verdict(&self, provider: u32, verdict: Verdict, attempt: OpenAudit) -> Result<(), Refusal> {
        let vault = &self.vault;
        self.forget(provider);
        match verdict {
            Verdict::Passed => {}
            Verdict::Unanswered => {
                self.open_audits.lock().insert(provider, attempt);
                tracing::warn!(vault = %vault.id, provider, "an audit got no answer, and will be repeated");
                metrics::counter!("iono_indexer_unanswered_audits_total").increment(1);
            }
            Verdict::Failed => {
                tracing::warn!(vault = %vault.id, provider, "an audit failed");
                metrics::counter!("iono_indexer_failed_audits_total").increment(1);
            }
        }
        let silence_seconds = vault.parts.settings.silence_seconds.get();
        vault
            .members
            .update(provider, |member| member.note_verdict(verdict, unix_now(), silence_seconds))
            .await
    }
}
