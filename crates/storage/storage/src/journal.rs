//! Reads the journal, the chain of a vault's commits, from the holders into this machine's index.
//!
//! The indexer is not asked. It could still try to roll the vault back, by replacing the holders that have the latest
//! commits. So each former holder is asked once too. While one of them has the journal, the indexer can hide at most
//! the last commit, and while three have it, none.
//!
//! A holder is present while the vault's fund has a lasting payment channel to it, and former after that. A head is the
//! number and hash of a journal's last commit, so its number is also the journal's length.

mod pull;

use std::cmp::Reverse;
use std::collections::BTreeSet;

use iono_client::{Error, ErrorKind, Result};
use iono_primitives::ProviderId;
use iono_storage_api::{Code, FundView, Sources as _, unproven};
use iono_storage_rules::journal::{Comparison, JournalDecision, support, witnesses};
use iono_vault::{Descriptor, Head, SignedDescriptor};

use self::pull::Puller;
use crate::history::{History, Seen};
use crate::holders::{HolderResponse, Holders, Refused, Replies};
use crate::index::Index;

/// This machine's copy of the journal, and the holders from which it comes.
pub(crate) struct Journal {
    pub(crate) index: Index,
    pub(crate) holders: Holders,
    /// The file with what earlier syncs have seen, by which a rollback is noticed.
    history: History,
    pulling: Pulling,
}

/// What a [`Journal::sync`] takes from the holders.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Pulling {
    NewCommits,
    /// A reader of the past has to work even if later commits cannot be applied.
    Nothing,
}

/// What the holders said during a [`Journal::sync`].
pub(crate) struct Synced {
    /// The present holders that have the local journal, or a part of it.
    pub(crate) answers: Vec<HolderResponse>,
    /// Why the others do not count.
    pub(crate) refusals: Vec<Refused>,
}

impl Journal {
    pub(crate) fn new(index: Index, holders: Holders, history: History, pulling: Pulling) -> Self {
        Self { index, holders, history, pulling }
    }

    /// Brings the index to the longest journal that continues the one which most holders have.
    pub(crate) async fn sync(&self) -> Result<Synced> {
        if self.pulling == Pulling::Nothing {
            let Replies { answers, refusals } = self.holders.ask_present(&self.index).await;
            return Ok(Synced { answers, ..Synced::after(refusals) });
        }
        let head_before = self.index.head().await?;
        let seen = self.history.read();
        let former = self.holders.former_providers();
        let not_yet_asked = &former - &seen.former;
        let (Replies { mut answers, refusals }, former_answers) = tokio::join!(
            self.holders.ask_present(&self.index),
            self.holders.ask_former(&self.index, not_yet_asked)
        );
        answers.extend(former_answers);

        let announced_heads: Vec<Head> = answers.iter().map(|answer| answer.state.head).collect();
        let mut synced = Synced::after(refusals);
        let agreeing_lengths =
            self.pull_from_each(answers, &announced_heads, seen.head, &former, &mut synced).await;

        // Refuse journals that cannot be read, that have forked, or that lack a commit which this machine has seen.
        let most_are_unreadable = synced.count_refusals(Code::Invalid) > announced_heads.len() / 2;
        if agreeing_lengths.is_empty() && most_are_unreadable {
            let failure = synced.rejection("no holder gives a journal that can be read");
            return Err(failure.hint(
                "`iono storage log` shows an unreadable commit, and `iono storage get --at NUMBER` reads the state before",
            ));
        }
        let comparison = Comparison {
            answered: announced_heads.len(),
            agreeing_lengths,
            conflicting: synced.count_refusals(Code::Conflict),
            local_length: head_before.number,
            has_seen_commit: self.index.has(seen.head).await?,
        };
        match comparison.verdict() {
            JournalDecision::Accepted => {}
            JournalDecision::Forked => return Err(synced.rejection("the holders have different journals")),
            JournalDecision::RolledBack => {
                return Err(
                    synced.rejection("the holders that answer lack commits that this machine has seen")
                );
            }
        }

        // Note that the former holders have been asked, and the commit that the journal has to have from here on.
        if former != seen.former && !announced_heads.is_empty() {
            let head = self.index.head().await?;
            self.history.write(&Seen { head, former })?;
        }
        Ok(synced)
    }

    /// Pulls each holder's commits into the index, and adds the holder to the answers or the refusals of `synced`.
    /// Returns the lengths of the journals that agree with the index, those of former holders too.
    ///
    /// `announced_heads` are the heads of all `answers`, and `required_head` is a commit that the journal has to have.
    async fn pull_from_each(
        &self,
        mut answers: Vec<HolderResponse>,
        announced_heads: &[Head],
        required_head: Head,
        former: &BTreeSet<ProviderId>,
        synced: &mut Synced,
    ) -> Vec<u64> {
        // The first journal that is pulled decides which of the others agree, so the most common one comes first.
        answers.sort_by_key(|answer| Reverse(support(answer.state.head, announced_heads)));
        let puller = Puller::new(&self.index, &answers, required_head);
        let mut agreeing_lengths = Vec::new();
        for mut answer in answers {
            let is_former = former.contains(&answer.provider);
            // A former holder's last commit is skipped if too few holders have it for it to be acknowledged. An indexer
            // can die when a commit has reached one holder, and its successor can release that holder. The others will
            // never have the commit, so no write could follow it.
            let may_be_abandoned =
                is_former && !support(answer.state.head, announced_heads).may_be_acknowledged();
            let pulled = if may_be_abandoned {
                puller.pull_all_but_last(&mut answer).await
            } else {
                puller.pull(&answer).await
            };
            if let Err(refusal) = pulled {
                self.holders.note_failure(answer.provider);
                synced.refusals.push(Refused { provider: answer.provider, refusal });
                continue;
            }
            agreeing_lengths.push(answer.state.head.number);
            if !is_former {
                synced.answers.push(answer);
            }
        }
        agreeing_lengths
    }
}

impl Synced {
    /// Begins with the holders that refused to tell their state.
    fn after(refusals: Vec<Refused>) -> Self {
        let doubted =
            |refused: Refused| Refused { provider: refused.provider, refusal: unproven(refused.refusal) };
        Self { answers: Vec::new(), refusals: refusals.into_iter().map(doubted).collect() }
    }

    /// Why holders do not count, as the end of a message.
    pub(crate) fn reasons(&self) -> String {
        let reason = |Refused { provider, refusal }: &Refused| format!("; provider {provider}: {refusal}");
        self.refusals.iter().map(reason).collect()
    }

    pub(crate) fn count_refusals(&self, code: Code) -> usize {
        self.refusals.iter().filter(|refused| refused.refusal.code == code).count()
    }

    /// The newest of the holders' descriptors that the owner has signed.
    pub(crate) fn newest_descriptor(&self, holders: &Holders, fund: &FundView) -> Option<SignedDescriptor> {
        let all = self.answers.iter().map(|answer| &answer.state.descriptor);
        let valid =
            all.filter(|signed| signed.verify(holders.vault, fund.fund.owner, holders.market.book).is_ok());
        valid.max_by_key(|signed| signed.descriptor.revision).cloned()
    }

    /// A warning, if so few holders answered that all of them could lack the last commit.
    pub(crate) fn missing_quorum(&self, holders: &Holders, descriptor: &Descriptor) -> Option<String> {
        let answered = self.answers.len();
        let all = holders.present_providers().len();
        let heads: Vec<Head> = self.answers.iter().map(|answer| answer.state.head).collect();
        // A holder with an empty journal may have lost its disk, so it need not count as a witness.
        let counted = witnesses(&heads, all);
        if counted >= descriptor.read_quorum(all) {
            return None;
        }
        let mut reasons = self.reasons();
        if counted < answered {
            reasons += &format!("; the journal is empty at {} of those that answer", answered - counted);
        }
        Some(format!(
            "only {answered} of {all} holders answer, so the latest changes may be missing{reasons}"
        ))
    }

    fn rejection(&self, problem: &str) -> Error {
        Error::new(ErrorKind::Provider, format!("{problem}{}", self.reasons()))
            .hint("try again later; `iono storage recover --force` takes what the present holders have")
    }
}

#[cfg(test)]
mod tests;
