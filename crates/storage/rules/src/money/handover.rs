//! An indexer that is new to a vault, or has lost its database, does not know how much rent is unpaid. It has to ask
//! the holders, and they could exaggerate.
//!
//! Vouchers prove what has been paid. For the rest it has the holders' word, which it believes as far as most of them
//! agree. A holder that was cut off has really waited longer than the others. It proves that by its last *statement*,
//! the account that the former indexer signed with a payment.
//!
//! No debt is taken over as an amount. It is turned into the time since which the holder is unpaid, and the usual rule
//! of rent then pays for that time.

use alloy::primitives::U256;
use iono_storage_api::{FundView, PreciseAmount, Statement, TokenUnits};
use iono_time::DAY;
use iono_vault::{GRACE, Price};

use super::earnings::Account;
use super::rent::seconds_to_earn;

/// A holder is believed to have waited for its rent at most this much longer than the median holder.
const MAX_SECONDS_BEFORE_MEDIAN: u64 = DAY;
/// Longest unpaid time that is believed. Holders keep an unpaid vault no longer.
const MAX_UNPAID_SECONDS: u64 = 6 * GRACE;
/// Longest unpaid time that is believed if too few holders answer for their median to be trusted.
const MAX_UNPAID_SECONDS_WITHOUT_QUORUM: u64 = 7 * DAY;

/// What a holder says about its account. Nothing proves it.
#[derive(Debug, Clone, Copy)]
pub struct Arrears {
    /// The holder's provider.
    pub provider: u32,
    /// The holder's price for storage.
    pub price: Price,
    /// The bytes that the holder bills.
    pub bytes: u64,
    /// All that the holder has no voucher for.
    pub debt: PreciseAmount,
    /// The time up to which the holder has counted its debt.
    pub counted_at: u64,
    /// The time at which a voucher last settled the holder's account.
    pub paid_at: u64,
}

impl Arrears {
    /// The time since which the holder misses its rent. Its debt tells that more exactly than `paid_at`, which allows
    /// small arrears and ignores partial payments.
    fn unpaid_since(&self, view: &FundView) -> u64 {
        match self.seconds_to_earn(self.debt, view) {
            Some(seconds) => self.counted_at.saturating_sub(seconds),
            None => self.paid_at,
        }
    }

    fn seconds_to_earn(&self, amount: PreciseAmount, view: &FundView) -> Option<u64> {
        seconds_to_earn(amount, self.price, self.bytes, view)
    }
}

/// The earliest time since which a holder is believed to be unpaid on its word. All were paid at about the same time, so
/// none has waited much longer than most. `paid_times` has the `paid_at` of each holder that answers.
#[must_use]
pub fn earliest_believed(mut paid_times: Vec<u64>, quorum: usize, now: u64) -> u64 {
    let has_quorum = paid_times.len() >= quorum;
    let max_unpaid_seconds = if has_quorum { MAX_UNPAID_SECONDS } else { MAX_UNPAID_SECONDS_WITHOUT_QUORUM };
    paid_times.sort_unstable();
    let Some(median) = paid_times.get(paid_times.len() / 2) else { return now };
    let earliest = median.saturating_sub(MAX_SECONDS_BEFORE_MEDIAN);
    earliest.clamp(now.saturating_sub(max_unpaid_seconds), now)
}

/// The result of [`begin_account`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Beginning {
    /// The holder earns from now on.
    Begun {
        /// The time at which the holder is believed to have been paid last.
        paid_at: u64,
    },
    /// The holder has waited longer than most, but could be hiding a later voucher. That shows when its old channel has
    /// ended. Until then its account is unchanged.
    AwaitsEndOfOldChannel,
}

/// Begins a holder's account: it has earned what is signed, and its rent is unpaid from the time that it claims, but not
/// from before `earliest`. A holder that was cut off has waited longer than the others. It shows that by its last
/// `statement`, whose signatures the caller has checked.
pub fn begin_account(
    account: &mut Account,
    arrears: &Arrears,
    statement: Option<&Statement>,
    mut earliest: u64,
    view: &FundView,
) -> Beginning {
    let unpaid_since = arrears.unpaid_since(view);
    if unpaid_since < earliest
        && let Some(statement) = statement
        && let Some(proven_since) = proven_unpaid_since(account, arrears, statement, view)
        && proven_since < earliest
    {
        // The holder could show an old statement, keep a later voucher, and redeem that after it has been paid again
        // for the same time. Once the old channel is closed, the chain shows all that it will ever pay.
        let mut channels = view.channels_of(arrears.provider);
        if channels.any(|channel| !channel.closed && Some(channel.key.salt) != account.salt) {
            return Beginning::AwaitsEndOfOldChannel;
        }
        earliest = proven_since;
    }
    // Time that this indexer has counted and paid itself is not paid again.
    let known_paid_until = if account.is_paid(view) { account.counted_at.unwrap_or(0) } else { 0 };
    let believed = |claimed_time: u64| claimed_time.max(known_paid_until).clamp(earliest, view.now);
    account.earned = view.precise(account.signed);
    account.counted_at = Some(believed(unpaid_since));
    Beginning::Begun { paid_at: believed(arrears.paid_at) }
}

/// Since when a statement shows its holder to be unpaid. It shows nothing if more has been paid than it knows of.
fn proven_unpaid_since(
    account: &Account,
    arrears: &Arrears,
    statement: &Statement,
    view: &FundView,
) -> Option<u64> {
    let key = &statement.voucher.key;
    view.channels_of(arrears.provider).find(|channel| channel.key == *key)?;
    let mut paid = TokenUnits::ZERO;
    for channel in view.channels_of(arrears.provider).filter(|channel| channel.key.salt >= key.salt) {
        let mut total = channel.paid;
        // The statement's voucher counts as paid only while it can be redeemed. If the holder was away until its
        // channel closed, that money is still owed.
        if channel.key == *key && !channel.closed {
            total = total.max(U256::from(statement.voucher.total));
        }
        if Some(channel.key.salt) == account.salt {
            total = total.max(account.signed);
        }
        paid += total;
    }
    let unpaid = statement.earned.checked_sub(view.precise(paid))?;
    let since = statement.counted_at.saturating_sub(arrears.seconds_to_earn(unpaid, view)?);
    Some(since.max(view.now.saturating_sub(MAX_UNPAID_SECONDS)))
}

#[cfg(test)]
mod tests;
