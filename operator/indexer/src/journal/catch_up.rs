//! Takes from the holders the commits that the index lacks.

use std::cmp::Reverse;

use futures::future::join_all;
use iono_storage_api::{Code, Holder, Refusal};
use iono_vault::Head;

use crate::vault::Vault;

/// A holder that has said where its journal ends.
struct Source {
    holder: Holder,
    head: Head,
}

/// Reads the journals of all holders that answer. It fails unless they are enough to have the last acknowledged commit.
pub(super) async fn catch_up(vault: &Vault) -> Result<(), Refusal> {
    let members = vault.members.all();
    let descriptor = vault.descriptor();
    let answers = join_all(members.keys().map(|provider| ask_for_head(vault, *provider))).await;
    let mut sources: Vec<Source> = answers.into_iter().flatten().collect();

    // Those that have been silent for long are not waited for, or three lost holders would stop the vault for good.
    let expected = members.values().filter(|member| !member.is_silent).count();
    let needed = descriptor.read_quorum(expected);
    if sources.len() < needed {
        let message = format!(
            "{} of the vault's {} holders answer, and {needed} have to",
            sources.len(),
            members.len()
        );
        return Err(Code::Unavailable.because(message));
    }

    // The journal that most holders have is read first, and among equals the longest.
    let heads: Vec<Head> = sources.iter().map(|source| source.head).collect();
    let votes_for = |head: Head| heads.iter().filter(|other| **other == head).count();
    sources.sort_by_key(|source| Reverse((votes_for(source.head), source.head.number)));

    vault.index.unused.check_all_again();
    let mut journals_read = 0;
    for source in &sources {
        let mut pulled = pull(vault, source).await;
        let is_conflict = pulled.as_ref().is_err_and(|refusal| refusal.code == Code::Conflict);
        // The index's own last commits were never acknowledged, and another indexer has continued the journal.
        if is_conflict && votes_for(source.head) >= descriptor.write_quorum() {
            tracing::warn!(vault = %vault.id, "the holders have another journal; reading it anew");
            vault.index.commits.clear().await?;
            pulled = pull(vault, source).await;
        }
        if pulled.is_ok() {
            journals_read += 1;
        }
    }
    if journals_read < needed {
        return Err(Code::Unavailable.because("too few holders give their journal"));
    }
    Ok(())
}

async fn ask_for_head(vault: &Vault, provider: u32) -> Option<Source> {
    let holder = vault.members.holder(provider).ok()?;
    let head = holder.state().await.ok()?.head;
    Some(Source { holder, head })
}

/// Stores a holder's further commits. It begins with the last commit that both should have, which reveals a conflict.
async fn pull(vault: &Vault, source: &Source) -> Result<(), Refusal> {
    let commits = &vault.index.commits;
    let last_common = commits.head().await?.number.min(source.head.number);
    let mut after = last_common.saturating_sub(1);
    while after < source.head.number {
        let page = source.holder.commits(after).await?;
        let last = commits.store(&page, &vault.descriptor()).await?;
        if last.number <= after {
            return Err(Code::Invalid.because("the holder lacks commits that it has announced"));
        }
        after = last.number;
    }
    Ok(())
}
