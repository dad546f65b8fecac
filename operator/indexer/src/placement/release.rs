//! Gives notice to holders that the vault no longer wants, once nothing depends on them.

use iono_bindings::IUsageBook;
use iono_storage_api::{FundView, HolderHealth, Refusal, is_lasting};
use iono_time::{DAY, unix_now};

use crate::audit::Auditor;
use crate::audit::rules::Visit;
use crate::channels::Channels;
use crate::member::Member;
use crate::vault::Vault;

/// Time for which a silent holder may come back.
const SILENCE_BEFORE_RELEASE_SECONDS: u64 = 3 * DAY;

/// Whether a holder should leave. `has_enough_healthy` says that the vault has all the healthy holders that it wants.
fn is_unwanted(member: &Member, has_enough_healthy: bool, unix_now: u64) -> bool {
    match member.health() {
        HolderHealth::Healthy | HolderHealth::Unreachable => false,
        HolderHealth::Silent => {
            has_enough_healthy && member.is_unreachable_for(SILENCE_BEFORE_RELEASE_SECONDS, unix_now)
        }
        HolderHealth::Failed | HolderHealth::Leaving => true,
    }
}

/// Releases the unwanted holders. It waits until healthy holders have the journal and every copy.
pub(crate) async fn release_holders(
    vault: &Vault,
    view: &FundView,
    visits: &[Visit],
    auditor: &Auditor,
) -> Result<(), Refusal> {
    let descriptor = vault.descriptor();
    let healthy = vault.members.providers_where(|member| member.health() == HolderHealth::Healthy);
    let has_enough_healthy = healthy.len() >= descriptor.wanted_holders();
    let mut unwanted = vault.members.all();
    unwanted.retain(|_, member| is_unwanted(member, has_enough_healthy, unix_now()));
    if unwanted.is_empty() {
        return Ok(());
    }
    let healthy_journals =
        visits.iter().filter(|visit| visit.has_journal && healthy.contains(&visit.provider)).count();
    if healthy_journals < descriptor.needed_holders()
        || !vault.index.pieces.are_all_at_healthy_holders().await?
    {
        return Ok(());
    }
    for provider in unwanted.into_keys() {
        for channel in view.channels_of(provider).filter(|channel| is_lasting(channel)) {
            Channels::of(vault).submit(IUsageBook::giveNoticeCall { key: channel.key.clone() }).await?;
        }
        vault.members.remove(provider).await?;
        auditor.forget(provider);
        tracing::info!(vault = %vault.id, provider, "released a holder");
    }
    Ok(())
}

#[cfg(test)]
mod tests;
