//! A vault's deposit: each holder's bytes at the nominal price stay reserved in its channel (SB-7).

use std::sync::atomic::Ordering::SeqCst;

use alloy::primitives::U256;
use alloy::primitives::aliases::U160;
use iono_bindings::IUsageBook;
use iono_storage_api::{Code, FundView, Refusal, is_lasting};
use iono_usage::Channel;

use crate::channels::{MIN_RESERVE_CENTS, reservable, reserve};
use crate::vault::Vault;

impl Vault {
    /// Raises the channels whose deposit is too small. Rent comes first, so it takes at most half of what can be reserved.
    pub(crate) async fn reserve_deposits(&self, view: &mut FundView) -> Result<(), Refusal> {
        let (mut room, least) = (reservable(view) / U256::from(2), view.cents(MIN_RESERVE_CENTS));
        for (channel, missing) in self.missing_deposits(view).await? {
            // A tenth more, so that payments do not need a transaction at each audit.
            let wanted = missing + (channel.limit - channel.paid + missing) / U256::from(10);
            if room >= least {
                let more = reserve(view, wanted.clamp(least, room));
                let limit = (channel.limit + more).saturating_to();
                self.submit(IUsageBook::raiseCall { key: channel.key, limit }).await?;
                room -= more;
            }
        }
        Ok(())
    }

    /// Refuses uploads while the fund lacks money for the deposit. A top-up counts at once.
    pub(crate) async fn require_deposit(&self) -> Result<(), Refusal> {
        if self.lacks_deposit.load(SeqCst) {
            self.missing_deposits(&self.parts.market.fund(self.id).await?).await?;
        }
        Ok(())
    }

    /// What each channel lacks. Fails if the fund's free money is less.
    async fn missing_deposits(&self, view: &FundView) -> Result<Vec<(Channel, U256)>, Refusal> {
        let (price, mut all) = (self.parts.market.nominal_prices().await?.storage, Vec::new());
        for (provider, member) in self.members().into_iter().filter(|(_, member)| member.health().counts()) {
            let channel = view.channel(&self.channel_key(U160::from(provider), &member.account));
            let Some(channel) = channel.filter(|channel| is_lasting(channel)) else { continue };
            let deposit = view.units(price.of(member.bytes, view.token.price));
            let missing = missing(deposit, view.units(member.account.earned), channel.limit);
            all.extend((!missing.is_zero()).then(|| (channel.clone(), missing)));
        }
        let shortfall = all.iter().map(|(_, missing)| *missing).sum::<U256>().saturating_sub(view.fund.free);
        self.lacks_deposit.store(!shortfall.is_zero(), SeqCst);
        if shortfall.is_zero() {
            return Ok(all);
        }
        let shortfall = view.token.show(shortfall);
        Err(Code::Unpaid.because(format_args!("the fund lacks {shortfall} for the deposit, so uploads stop")))
    }
}

/// By how much a channel's limit has to rise.
fn missing(deposit: U256, earned: U256, limit: U256) -> U256 {
    (earned + deposit).saturating_sub(limit)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_papers_deposit_follows_its_price() {
        for (what, deposit, earned, limit, top_up) in [
            ("100 are locked", 100, 0, 0, 100),
            ("a month's traffic costs 10", 100, 10, 100, 10),
            ("a fall to 90 frees 10, which pay the next month", 90, 20, 110, 0),
            ("a rise needs a top-up", 105, 20, 110, 15),
        ] {
            let [deposit, earned, limit, top_up] = [deposit, earned, limit, top_up].map(U256::from::<u8>);
            assert_eq!(missing(deposit, earned, limit), top_up, "{what}");
        }
    }
}
