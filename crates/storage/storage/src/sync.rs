//! Reads the journal from the holders. The indexer is not asked, and holders that it has sent away are asked once, so
//! it cannot roll a vault back while one of them has the journal.

use std::cmp::Reverse;

use iono_client::{Error, ErrorKind, Result};
use iono_storage_api::{Code, FundView, Refusal, Sources as _};
use iono_vault::{Descriptor, Head, SignedDescriptor};

use crate::history::Seen;
use crate::holders::{Answer, Holders};
use crate::index::Index;

/// The present holders that have the local journal, or a part of it.
pub(crate) struct Synced {
    pub(crate) answers: Vec<Answer>,
    /// Why the others do not count.
    pub(crate) refusals: Vec<(u32, Refusal)>,
}

impl Synced {
    /// The reasons, for a message.
    pub(crate) fn reasons(&self) -> String {
        self.refusals.iter().map(|(provider, refusal)| format!("; provider {provider}: {refusal}")).collect()
    }

    /// Of those that the owner has signed.
    pub(crate) fn newest_descriptor(&self, holders: &Holders, fund: &FundView) -> Option<SignedDescriptor> {
        let all = self.answers.iter().map(|answer| &answer.state.descriptor);
        let valid =
            all.filter(|signed| signed.verify(holders.vault, fund.fund.owner, holders.market.book).is_ok());
        valid.max_by_key(|signed| signed.descriptor.revision).cloned()
    }
}

/// Brings the index to the longest journal that continues the one which most holders have.
pub(crate) async fn sync(index: &Index, holders: &Holders) -> Result<Synced> {
    let (before, seen, former) = (index.head().await?, holders.history.read(), holders.providers(true));
    let ((mut answers, refusals), left) =
        tokio::join!(holders.ask_all(index), holders.ask_former(index, former.difference(&seen.former)));
    answers.extend(left);
    let heads: Vec<Head> = answers.iter().map(|answer| answer.state.head).collect();
    let votes = |head: Head| heads.iter().filter(|other| **other == head).count();
    answers.sort_by_key(|answer| Reverse((votes(answer.state.head), answer.state.head.number)));
    let (mut synced, mut agreeing, mut longest) = (Synced { answers: Vec::new(), refusals }, 0, 0);
    for answer in answers {
        match pull(index, holders, &answer).await {
            Ok(()) => {
                (agreeing, longest) = (agreeing + 1, longest.max(answer.state.head.number));
                synced.answers.extend(Some(answer).filter(|answer| !former.contains(&answer.provider)));
            }
            Err(refusal) => {
                holders.note_failure(answer.provider);
                synced.refusals.push((answer.provider, refusal));
            }
        }
    }
    // So many could have acknowledged a write.
    let disagreeing = synced.refusals.iter().filter(|(_, refusal)| refusal.code == Code::Conflict).count();
    let is_forked = disagreeing > agreeing || disagreeing >= (*Descriptor::REPLICAS.start()).into();
    if is_forked || (!heads.is_empty() && (longest < before.number || !index.has(seen.head).await?)) {
        let what = if is_forked {
            "the holders have different journals"
        } else {
            "the holders that answer lack commits that this machine has seen"
        };
        return Err(Error::new(ErrorKind::Provider, format!("{what}{}", synced.reasons()))
            .hint("try again later; `iono storage recover --force` takes what the present holders have"));
    }
    if former != seen.former && !heads.is_empty() {
        holders.history.write(&Seen { head: index.head().await?, former })?;
    }
    Ok(synced)
}

async fn pull(
    index: &Index,
    holders: &Holders,
    Answer { holder, state, .. }: &Answer,
) -> Result<(), Refusal> {
    loop {
        let head = index.head().await?;
        if head.number >= state.head.number {
            if index.has(state.head).await? {
                return Ok(());
            }
            // Only a commit that the vault has signed shows a fork.
            let (_, shown) =
                holder.commit(state.head.number).await.map_err(unproven)?.check(&holders.dialer.key())?;
            let conflict = Code::Conflict.because("it has another journal");
            return Err(if shown == state.head { conflict } else { unproven(conflict) });
        }
        if index.apply(&holder.commits(head.number).await.map_err(unproven)?).await?.number <= head.number {
            return Err(Code::Invalid.because("it lacks commits that it has announced"));
        }
    }
}

fn unproven(refusal: Refusal) -> Refusal {
    Code::Unavailable.because(refusal)
}
