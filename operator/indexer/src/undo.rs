//! Enforces a vault's undo time, and keeps its record at all holders, where the next indexer finds it.

use futures::future::join_all;
use iono_storage_api::{Code, Holder, Refusal};
use iono_storage_rules::undo::{needs_notices, newest, require_unlocked};
use iono_vault::{Commit, Signed, SignedUndoTime};

use crate::vault::Vault;

/// A holder that knows undo times, and the record that it has.
struct Answer {
    holder: Holder,
    signed: Option<SignedUndoTime>,
}

/// Takes the owner's record, and passes it on. A holder that misses it gets it in the next audit round.
pub(crate) async fn take(vault: &Vault, signed: &SignedUndoTime) -> Result<(), Refusal> {
    signed.verify(&vault.signed_descriptor(), vault.parts.market.book)?;
    vault.index.undo.keep_time(signed).await?;
    spread(vault, &vault.members.providers_where(|member| !member.is_silent)).await
}

/// Gives the index and these holders the latest record that any of them has.
pub(crate) async fn spread(vault: &Vault, providers: &[u32]) -> Result<(), Refusal> {
    let answers = join_all(providers.iter().map(|provider| ask(vault, *provider))).await;
    let mut answers: Vec<Answer> = answers.into_iter().flatten().collect();
    learn(vault, answers.iter().filter_map(|answer| answer.signed.clone()).collect()).await?;
    let Some(latest) = vault.index.undo.signed_time().await? else { return Ok(()) };
    answers.retain(|answer| answer.signed.as_ref() != Some(&latest));
    let requests: Vec<_> = answers.iter().map(|answer| answer.holder.give_undo_time(&latest)).collect();
    for refusal in join_all(requests).await.into_iter().filter_map(Result::err) {
        tracing::debug!(vault = %vault.id, %refusal, "a holder did not take the undo time");
    }
    Ok(())
}

/// Keeps the latest of the records that holders have shown, if it is later than the index's own.
pub(crate) async fn learn(vault: &Vault, mut shown: Vec<SignedUndoTime>) -> Result<(), Refusal> {
    let own_revision = vault.index.undo.time().await?.revision;
    shown.retain(|signed| signed.time.revision > own_revision);
    match newest(shown, &vault.signed_descriptor(), vault.parts.market.book) {
        Some(later) => vault.index.undo.keep_time(&later).await,
        None => Ok(()),
    }
}

/// Fails with [`Code::Forbidden`] if the vault is locked, or the commit frees a slice too early.
pub(crate) async fn admit(vault: &Vault, commit: &Commit) -> Result<(), Refusal> {
    let time = vault.index.undo.time().await?;
    require_unlocked(time)?;
    if !needs_notices(time) {
        return Ok(());
    }
    for slice in &commit.freed {
        if vault.index.undo.lacks_due_notice(*slice).await? {
            let days = time.days;
            return Err(Code::Forbidden.because(format_args!(
                "the write would delete data within the undo time: use iono 0.4.0 or later; if you do, run \
                 `iono storage init --undo-days {days}`"
            )));
        }
    }
    Ok(())
}

/// [`admit`] for commits that a holder shows. A holder of 0.3.0, or a dishonest one, takes them without the indexer.
pub(crate) async fn admit_page(vault: &Vault, page: &[Signed<Commit>]) -> Result<(), Refusal> {
    for signed in page {
        let (commit, head) = signed.check(&vault.descriptor().key)?;
        if !vault.index.commits.contains(head).await? {
            admit(vault, &commit).await?;
        }
    }
    Ok(())
}

async fn ask(vault: &Vault, provider: u32) -> Option<Answer> {
    let holder = vault.members.holder(provider).ok()?;
    let known = holder.undo_time().await.ok()??;
    Some(Answer { holder, signed: known.signed })
}
