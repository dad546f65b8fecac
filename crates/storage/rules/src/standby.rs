//! Nothing is repaired or paid while a vault's indexer, the *manager* of its fund, is away. So the owner can name a
//! second indexer, the *standby*, which the contract lets take over.
//!
//! It may do so when the manager has given no sign of life on the chain for three days, or has paid no holder within
//! three days of the standby's *request for rent*. These rules say when each of the two acts. All times are the
//! chain's.

use std::time::Duration;

use alloy_primitives::Address;
use iono_records::{FundState, TokenUnits};
use iono_time::{Timestamp, days};

/// The time before a possible takeover at which a manager shows that it is at work.
const TAKEOVER_MARGIN: Duration = days(2);
/// A holder misses its rent when no voucher has settled its account for this time.
const MAX_RENT_DELAY: Duration = days(2);
/// The time between two requests for rent. The contract would take one every three days, but that is just when a
/// takeover becomes possible, and a new request would put the takeover off.
const RENT_REQUEST_PAUSE: Duration = days(4);
/// Time in which a manager learns of a new standby, and shows that it is at work.
const NEW_STANDBY_WAIT: Duration = Duration::from_hours(3);

/// What an indexer is to a fund.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Role {
    /// The indexer works for the vault.
    Manager,
    /// The indexer watches the manager, and can take over from it.
    Standby,
    /// The fund does not name the indexer.
    Outsider,
}

impl Role {
    /// The role of the indexer that has this account.
    #[must_use]
    pub fn of(account: Address, view: &FundState) -> Self {
        if view.fund.settings.manager == account {
            Self::Manager
        } else if view.fund.settings.standby == account {
            Self::Standby
        } else {
            Self::Outsider
        }
    }

    /// Whether the indexer takes the fund over now. `take_over_at` is the time from which the contract allows that.
    #[must_use]
    pub fn takes_over(self, take_over_at: Timestamp, now: Timestamp) -> bool {
        self == Self::Standby && take_over_at <= now
    }
}

/// Whether a standby still has to wait. A manager without a standby spends no gas on signs of life, so the contract
/// would let a new standby take over at once. A descriptor's revision is the time at which the owner signed it.
#[must_use]
pub fn is_newly_named(revision: u64, now: Timestamp) -> bool {
    now.abs_diff(Timestamp::from_secs(revision)) < NEW_STANDBY_WAIT
}

/// Whether the manager of a fund with a standby has to show on the chain that it is at work.
#[must_use]
pub fn is_takeover_near(take_over_at: Timestamp, now: Timestamp) -> bool {
    take_over_at <= now + TAKEOVER_MARGIN
}

/// Whether a holder misses its rent, by what it says of its last payment and of its debt.
#[must_use]
pub fn misses_rent(paid_at: Timestamp, debt: TokenUnits, now: Timestamp) -> bool {
    paid_at + MAX_RENT_DELAY < now && !debt.is_zero()
}

/// What a standby sees of a vault's rent.
#[derive(Debug, Clone, Copy)]
pub struct RentSurvey {
    /// The number of holders that miss their rent.
    pub waiting_holders: usize,
    /// The number of all holders, also of those that do not answer.
    pub all_holders: usize,
    /// Whether the fund has money, free or in a channel.
    pub has_money: bool,
    /// The time of the standby's last request for rent.
    pub requested_at: Timestamp,
}

impl RentSurvey {
    /// A request for rent is due if most holders wait although the fund has money.
    #[must_use]
    pub fn is_request_due(self, now: Timestamp) -> bool {
        let may_ask = now >= self.requested_at + RENT_REQUEST_PAUSE;
        may_ask && 2 * self.waiting_holders > self.all_holders && self.has_money
    }
}

#[cfg(test)]
mod tests;
