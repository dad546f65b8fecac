//! A standby takes over from a manager that is silent or pays no rent. A manager shows that it is neither.

use std::sync::atomic::Ordering::SeqCst;

use alloy::primitives::U256;
use alloy::primitives::aliases::U160;
use futures::future::join_all;
use iono_bindings::IUsageBook;
use iono_storage_api::{Code, FundView, Holder, Refusal, STORAGE};
use iono_vault::DAY;

use crate::channels::fullest_channel;
use crate::vault::Vault;

/// A manager acts when a takeover is this near, and a standby when holders have waited this long.
const MARGIN: u64 = 2 * DAY;

impl Vault {
    /// Whether it manages the fund, or has now taken it over. A standby that waits gets false.
    pub(crate) async fn take_charge(&self, view: &mut FundView) -> Result<bool, Refusal> {
        let account = self.parts.sender.address();
        if view.fund.settings.manager != account
            && view.fund.settings.standby == account
            && view.fund.takeOverAt <= U256::from(view.now)
        {
            self.submit(IUsageBook::takeOverCall { fund: self.id }).await?;
            tracing::warn!(vault = %self.id, from = %view.fund.settings.manager, "took a vault over");
            (view.fund.settings.manager, view.fund.settings.standby) = (account, Default::default());
        }
        let is_manager = view.fund.settings.manager == account;
        if self.is_dismissed.swap(!is_manager, SeqCst) && is_manager {
            *self.is_caught_up.lock().await = false;
            // Another indexer has paid meanwhile.
            self.reset_accounts().await?;
        }
        if is_manager {
            Ok(true)
        } else if view.fund.settings.standby == account {
            self.watch_rent(view).await.map(|()| false)
        } else {
            Err(Code::Forbidden
                .because("the fund has another manager, or none: `iono storage init` names one"))
        }
    }

    /// Keeps the standby from taking over.
    pub(crate) async fn show_activity(&self, view: &FundView) -> Result<(), Refusal> {
        let is_near = |time: U256| time <= U256::from(view.now + MARGIN);
        if view.fund.settings.standby.is_zero() || !is_near(view.fund.takeOverAt) {
            return Ok(());
        }
        self.submit(IUsageBook::pingCall {}).await?;
        if !is_near(self.parts.market.usage().await?.fund(self.id).await?.takeOverAt) {
            return Ok(());
        }
        // The standby has asked for rent, and only a payment on the chain answers that.
        for (provider, member) in self.members() {
            let payee = U160::from(provider);
            let channel = view.channel(&self.channel_key(payee, &member.account));
            if channel.is_some_and(|channel| !channel.closed && channel.paid < member.account.signed) {
                let vouchers = vec![self.voucher(view, payee, &member.account).await?];
                return self.submit(IUsageBook::redeemCall { vouchers }).await;
            }
        }
        Ok(())
    }

    /// Asks for rent on the chain if most holders miss theirs, although the fund has money.
    async fn watch_rent(&self, view: &FundView) -> Result<(), Refusal> {
        let is_waiting = async |provider: u32| {
            let holder = Holder::new(
                &self.parts.dialer,
                self.parts.market.find_service(provider, STORAGE).await.ok()?,
                self.id,
            )
            .ok()?;
            let state = holder.state().await.ok()?;
            Some(state.paid_at.saturating_add(MARGIN) < view.now && !view.units(state.debt).is_zero())
        };
        let answers = join_all(view.providers().into_iter().map(is_waiting)).await;
        let waiting = answers.iter().filter(|answer| **answer == Some(true)).count();
        // The contract takes a request every three days. One just before a takeover would put that off.
        let may_ask = view.now >= self.requested_rent_at.load(SeqCst) + 4 * DAY;
        let has_money = !view.fund.free.is_zero() || fullest_channel(view).is_some();
        if may_ask && 2 * waiting > answers.len() && has_money {
            self.submit(IUsageBook::requestRentCall { fund: self.id }).await?;
            self.requested_rent_at.store(view.now, SeqCst);
            tracing::warn!(vault = %self.id, "asked the manager for the holders' rent");
        }
        Ok(())
    }
}
