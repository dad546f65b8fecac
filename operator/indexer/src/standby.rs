//! A fund's standby may take over from a manager that is silent or pays no rent. This is the indexer's part on both
//! sides: as a standby it watches the rent, and as the manager it shows that it is at work.

use alloy::primitives::U256;
use alloy::primitives::aliases::U160;
use futures::future::join_all;
use iono_bindings::IUsageBook;
use iono_storage_api::{FundView, Holder, Refusal, STORAGE};
use iono_time::DAY;

use crate::channels::Channels;
use crate::channels::rules::fullest_channel;
use crate::vault::Vault;

/// A manager acts when a takeover is this near.
const TAKEOVER_MARGIN_SECONDS: u64 = 2 * DAY;
/// A holder misses its rent when no voucher has settled its account for this time.
const MAX_RENT_DELAY_SECONDS: u64 = 2 * DAY;
/// The contract takes a request for rent every three days. One just before a takeover would put that off.
const RENT_REQUEST_PAUSE_SECONDS: u64 = 4 * DAY;

/// As the manager, keeps the standby from taking over.
pub(crate) async fn prevent_takeover(vault: &Vault, view: &FundView) -> Result<(), Refusal> {
    let is_near = |time: U256| time <= U256::from(view.now + TAKEOVER_MARGIN_SECONDS);
    if view.fund.settings.standby.is_zero() || !is_near(view.fund.takeOverAt) {
        return Ok(());
    }
    let channels = Channels::of(vault);
    channels.submit(IUsageBook::pingCall {}).await?;
    let fund_after_ping = vault.parts.market.usage().await?.fund(vault.id).await?;
    if !is_near(fund_after_ping.takeOverAt) {
        return Ok(());
    }
    // The standby has asked for rent, and only a payment on the chain answers that.
    for (provider, member) in vault.members.all() {
        let channel = view.channel(&channels.holder_key(provider, &member.account));
        if channel.is_some_and(|channel| !channel.closed && channel.paid < member.account.signed) {
            return channels.redeem(view, U160::from(provider), &member.account).await;
        }
    }
    Ok(())
}

/// What the indexer does for a fund whose standby it is.
#[derive(Default)]
pub(crate) struct RentWatch {
    /// The chain's time of the last request for rent.
    requested_at: u64,
}

impl RentWatch {
    /// Asks the manager on the chain for rent if the holders miss theirs. If it does not pay, the standby may take over.
    pub(crate) async fn check(&mut self, vault: &Vault, view: &FundView) -> Result<(), Refusal> {
        let asking = view.providers().into_iter().map(|provider| misses_rent(vault, view, provider));
        let answers = join_all(asking).await;
        let waiting_holders = answers.iter().filter(|answer| **answer == Some(true)).count();
        if self.is_request_due(waiting_holders, answers.len(), view) {
            Channels::of(vault).submit(IUsageBook::requestRentCall { fund: vault.id }).await?;
            self.requested_at = view.now;
            tracing::warn!(vault = %vault.id, "asked the manager for the holders' rent");
        }
        Ok(())
    }

    /// A request is due if most holders wait although the fund has money.
    fn is_request_due(&self, waiting_holders: usize, all_holders: usize, view: &FundView) -> bool {
        let may_ask = view.now >= self.requested_at + RENT_REQUEST_PAUSE_SECONDS;
        let has_money = !view.fund.free.is_zero() || fullest_channel(view).is_some();
        may_ask && 2 * waiting_holders > all_holders && has_money
    }
}

/// Whether a holder says that it misses rent, or `None` if it cannot be asked.
async fn misses_rent(vault: &Vault, view: &FundView, provider: u32) -> Option<bool> {
    let endpoint = vault.parts.market.find_service(provider, STORAGE).await.ok()?;
    let holder = Holder::new(&vault.parts.dialer, endpoint, vault.id).ok()?;
    let state = holder.state().await.ok()?;
    let has_waited_long = state.paid_at.saturating_add(MAX_RENT_DELAY_SECONDS) < view.now;
    Some(has_waited_long && !view.units(state.debt).is_zero())
}

#[cfg(test)]
mod tests;
