//! Reads the journal from the holders. The indexer is not asked, so it cannot roll a vault back.

use std::cmp::Reverse;

use iono_client::{Error, ErrorKind, Result};
use iono_storage_api::{Code, Refusal};
use iono_vault::Head;

use crate::holders::{Answer, Holders};
use crate::index::Index;

/// The holders that have the local journal, or a part of it.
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
}

/// Brings the index to the longest journal that continues the one which most holders have.
pub(crate) async fn sync(index: &Index, holders: &Holders) -> Result<Synced> {
    let before = index.head().await?;
    let (mut answers, refusals) = holders.ask_all(index).await;
    let heads: Vec<Head> = answers.iter().map(|answer| answer.state.head).collect();
    let votes = |head: Head| heads.iter().filter(|other| **other == head).count();
    answers.sort_by_key(|answer| Reverse((votes(answer.state.head), answer.state.head.number)));
    let mut synced = Synced { answers: Vec::new(), refusals };
    for answer in answers {
        match pull(index, &answer).await {
            Ok(()) => synced.answers.push(answer),
            Err(refusal) => {
                holders.note_failure(answer.provider);
                synced.refusals.push((answer.provider, refusal));
            }
        }
    }
    let disagreeing = synced.refusals.iter().filter(|(_, refusal)| refusal.code == Code::Conflict).count();
    let is_rolled_back =
        !heads.is_empty() && synced.answers.iter().all(|answer| answer.state.head.number < before.number);
    if is_rolled_back || disagreeing > synced.answers.len() {
        let message =
            format!("the holders that answer lack commits that this machine has seen{}", synced.reasons());
        return Err(Error::new(ErrorKind::Provider, message)
            .hint("try again later; `iono storage recover` takes what they have"));
    }
    Ok(synced)
}

async fn pull(index: &Index, Answer { holder, state, .. }: &Answer) -> Result<(), Refusal> {
    loop {
        let head = index.head().await?;
        if head.number >= state.head.number {
            return if index.has(state.head).await? {
                Ok(())
            } else {
                Err(Code::Conflict.because("it has another journal"))
            };
        }
        if index.apply(&holder.commits(head.number).await?).await?.number <= head.number {
            return Err(Code::Invalid.because("it lacks commits that it has announced"));
        }
    }
}
