//! Keeps the list of members in step with the chain and with who wants to leave.

use futures::future::join_all;
use iono_primitives::ProviderId;
use iono_storage_api::{Channel, FundView, ServiceError};
use iono_storage_rules::holders::roster::{
    Size, adopt, forget_records, is_void, released_by_another, review,
};

use crate::channels::Channels;
use crate::journal::Journal;
use crate::vault::Vault;

/// Marks the members that are too many, and returns how many holders are to be added.
pub(super) async fn count_vacancies(vault: &Vault, view: &FundView) -> Result<usize, ServiceError> {
    for (provider, member) in vault.members.all() {
        let has_channel = view.channels_of(provider).any(Channel::is_lasting);
        if is_void(&member, has_channel) {
            vault.members.remove(provider).await?;
        }
    }
    // A holder that drains states next to no room, so only full ones are asked.
    let full = vault.members.providers_where(|member| member.is_full() && !member.is_silent);
    for asked in join_all(full.into_iter().map(|provider| ask_whether_it_drains(vault, provider))).await {
        asked?;
    }
    let size = Size::of(&vault.descriptor());
    vault.members.update_all(|members| review(members, size)).await
}

/// Asks a holder whether it is draining. Without an answer, the holder's last one stands.
async fn ask_whether_it_drains(vault: &Vault, provider: ProviderId) -> Result<(), ServiceError> {
    let Ok(holder) = vault.members.holder(provider) else { return Ok(()) };
    let Ok(is_draining) = holder.is_draining().await else { return Ok(()) };
    if is_draining && vault.members.get(provider).is_some_and(|member| !member.notes.is_draining) {
        tracing::info!(vault = %vault.id, provider = provider.0, "a holder wants to leave");
    }
    vault.members.update(provider, |member| member.notes.is_draining = is_draining).await
}

/// Forgets what goes out of date while another indexer manages the fund. If this one comes back, it begins like a standby.
pub(crate) async fn step_back(vault: &Vault, view: &FundView, journal: &Journal) -> Result<(), ServiceError> {
    let manager = view.fund.settings.manager;
    let has_other_manager = !manager.is_zero() && manager != vault.parts.sender.address();
    if !has_other_manager || vault.members.providers().is_empty() {
        return Ok(());
    }
    vault.index.commits.clear().await?;
    journal.mark_outdated().await;
    for provider in released_by_another(&vault.members.all(), view, Size::of(&vault.descriptor())) {
        vault.members.remove(provider).await?;
    }
    vault.members.update_all(forget_records).await
}

/// Adds the holders that the fund's channels name, as after the loss of the database, and notes whose channel is closed.
pub(crate) async fn follow_chain(
    vault: &Vault,
    view: &FundView,
    journal: &Journal,
) -> Result<(), ServiceError> {
    if vault.members.update_all(|members| adopt(members, view)).await? {
        journal.mark_outdated().await;
    }
    for (provider, member) in vault.members.all() {
        let channel = view.channel(&Channels::of(vault).holder_key(provider, &member.account));
        let is_closed_without_notice =
            channel.is_some_and(|channel| channel.closed && channel.closes_at.is_none());
        let has_closed_channel = member.account.has_channel() && is_closed_without_notice;
        vault.members.update(provider, |member| member.has_closed_channel = has_closed_channel).await?;
    }
    Ok(())
}
