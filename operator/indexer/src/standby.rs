//! A fund's standby may take over from a manager that is silent or pays no rent. This is the indexer's part on both
//! sides: as a standby it watches the rent, and as the manager it shows that it is at work.

use futures::future::join_all;
use iono_bindings::IUsageBook;
use iono_primitives::ProviderId;
use iono_storage_api::{ChannelKey, Fund, FundView, Holder, STORAGE, ServiceError};
use iono_storage_rules::money::channels::fullest_channel;
use iono_storage_rules::standby::{self, RentSurvey, is_takeover_near};
use iono_time::Timestamp;
use iono_usage::FromAbi as _;

use crate::channels::Channels;
use crate::vault::Vault;

/// As the manager, keeps the standby from taking over.
pub(crate) async fn prevent_takeover(vault: &Vault, view: &FundView) -> Result<(), ServiceError> {
    if view.fund.settings.standby.is_zero() || !is_takeover_near(view.fund.take_over_at, view.now) {
        return Ok(());
    }
    let channels = Channels::of(vault);
    channels.submit(IUsageBook::pingCall {}).await?;
    let fund_after_ping = Fund::from_abi(vault.parts.market.usage().await?.fund(vault.id).await?);
    if !is_takeover_near(fund_after_ping.take_over_at, view.now) {
        return Ok(());
    }
    // The ping has not put the takeover off, so the standby has asked for rent. Only a payment on the chain answers
    // that, and redeeming one holder's voucher is such a payment.
    for (provider, member) in vault.members.all() {
        let channel = view.channel(&channels.holder_key(provider, &member.account));
        if channel.is_some_and(|channel| !channel.closed && channel.paid < member.account.signed) {
            return channels.redeem(view, ChannelKey::payee_of(provider), &member.account).await;
        }
    }
    Ok(())
}

/// What the indexer does for a fund whose standby it is.
#[derive(Default)]
pub(crate) struct RentWatch {
    /// The chain's time of the last request for rent.
    requested_at: Timestamp,
}

impl RentWatch {
    /// Asks the manager on the chain for rent if the holders miss theirs. If it does not pay, the standby may take over.
    pub(crate) async fn check(&mut self, vault: &Vault, view: &FundView) -> Result<(), ServiceError> {
        let asking = view.providers().into_iter().map(|provider| misses_rent(vault, view, provider));
        let answers = join_all(asking).await;
        let survey = RentSurvey {
            waiting_holders: answers.iter().filter(|answer| **answer == Some(true)).count(),
            all_holders: answers.len(),
            has_money: !view.fund.free.is_zero() || fullest_channel(view).is_some(),
            requested_at: self.requested_at,
        };
        if survey.is_request_due(view.now) {
            Channels::of(vault).submit(IUsageBook::requestRentCall { fund: vault.id }).await?;
            self.requested_at = view.now;
            tracing::warn!(vault = %vault.id, "asked the manager for the holders' rent");
        }
        Ok(())
    }
}

/// Whether a holder says that it misses rent, or `None` if it cannot be asked.
async fn misses_rent(vault: &Vault, view: &FundView, provider: ProviderId) -> Option<bool> {
    let endpoint = vault.parts.market.find_service(provider.0, STORAGE).await.ok()?;
    let holder = Holder::new(&vault.parts.dialer, endpoint, vault.id).ok()?;
    let state = holder.state().await.ok()?;
    Some(standby::misses_rent(state.paid_at, view.units(state.debt), view.now))
}
