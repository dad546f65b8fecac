//! Asks each holder for its state, and gives it what it lacks.

use std::collections::BTreeMap;

use alloy::primitives::aliases::U160;
use futures::future::join_all;
use iono_identity::unix_now;
use iono_storage_api::{Attach, Code, HolderState, Refusal, STORAGE};
use iono_vault::Head;

use crate::vault::Vault;

/// The holders that have answered in a round.
pub(crate) type States = BTreeMap<u32, HolderState>;

/// What a round has found of a holder that answers.
pub(crate) struct Visit {
    pub(crate) provider: u32,
    /// `None` if no audit was due.
    pub(crate) has_passed: Option<bool>,
    pub(crate) has_journal: bool,
}

impl Vault {
    pub(crate) async fn heartbeats(&self, audits: bool) -> Result<States, Refusal> {
        let states =
            join_all(self.members().into_keys().map(|provider| self.heartbeat(provider, audits))).await;
        let states: States = states.into_iter().filter_map(Result::transpose).collect::<Result<_, _>>()?;
        *self.failing.lock() =
            self.members().into_keys().filter(|provider| !states.contains_key(provider)).collect();
        // If nobody answers, the fault is likely the indexer's, and nobody is replaced for it.
        for (provider, _) in
            self.members().into_iter().filter(|(_, member)| states.is_empty() && member.prices.is_some())
        {
            self.update(provider, |member| {
                (member.unreachable_since, member.is_silent) = (Some(unix_now()), false)
            })
            .await?;
        }
        Ok(states)
    }

    /// Gives a holder the journal, and audits it if that is due.
    pub(crate) async fn visit(
        &self,
        provider: u32,
        state: &HolderState,
        head: Head,
    ) -> Result<Visit, Refusal> {
        let holder = self.holder(provider)?;
        let pushed = if state.head == head || head.number == 0 {
            Ok(())
        } else {
            self.push(&holder, state.head.number, head).await.map(drop)
        };
        let mut has_passed = None;
        if self.members().get(&provider).is_some_and(|member| member.owes_audit) {
            let had = if pushed.is_ok() || state.head.number > head.number { head } else { state.head };
            let is_proven = *has_passed.insert(self.audit(provider, &holder, had).await?);
            // Whether it has a right to call the vault unpaid shows when it is paid.
            let is_excused = state.is_unpaid || pushed.is_ok();
            self.update(provider, |member| {
                member.note_audit(is_proven && is_excused);
                member.owes_audit = false;
            })
            .await?;
        }
        Ok(Visit { provider, has_passed, has_journal: pushed.is_ok() })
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
        self.update(provider, |member| {
            match &asked {
                // In whole 16 MiB, so that few heartbeats write.
                Ok(state) => (member.unreachable_since, member.free) = (None, state.free >> 24 << 24),
                Err(refusal) if member.unreachable_since.is_none() => {
                    tracing::warn!(vault = %self.id, provider, %refusal, "a holder does not answer");
                    member.unreachable_since = Some(unix_now());
                }
                Err(_) => {}
            }
            let is_silent = member.is_unreachable_for(self.parts.settings.silence_seconds.get());
            // The owner pays for a repair, as after a failed audit. One that has never had the vault causes none.
            if is_silent && !member.is_silent && member.prices.is_some() {
                member.note_audit(false);
            }
            member.is_silent = is_silent;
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
