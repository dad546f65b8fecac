//! The prices at which a holder is paid, and the time from which it earns.
//!
//! An indexer that is new to a vault, or has lost its database, does not know what is owed. It takes what has been paid
//! from the holders' signed vouchers, and believes their word on the rest within limits.

use alloy::primitives::U256;
use iono_storage_api::{FundView, HolderState, PreciseAmount, Refusal, TokenUnits};
use iono_time::{DAY, unix_now};
use iono_vault::{GRACE, Price, Prices, SESSION_SECONDS};

use crate::channels::Channels;
use crate::heartbeat::States;
use crate::member::Member;
use crate::vault::Vault;

/// A holder is believed to have waited for its rent at most this much longer than the median holder.
const MAX_SECONDS_BEFORE_MEDIAN: u64 = DAY;
/// Longest unpaid time that is believed. Holders keep an unpaid vault no longer.
const MAX_UNPAID_SECONDS: u64 = 6 * GRACE;
/// Longest unpaid time that is believed if too few holders answer for their median to be trusted.
const MAX_UNPAID_SECONDS_WITHOUT_QUORUM: u64 = 7 * DAY;

/// What a holder says about its account. Nothing proves it.
#[derive(Debug, Clone, Copy)]
struct Claim {
    prices: Prices,
    bytes: u64,
    debt: PreciseAmount,
    /// The chain's time up to which the holder has counted its debt.
    counted_at: u64,
    /// The chain's time at which a voucher last settled its account.
    paid_at: u64,
}

/// The totals of a holder's last voucher, if its signature is valid. Otherwise they are zero.
#[derive(Debug, Clone, Copy, Default)]
struct ProvenPayment {
    total: TokenUnits,
    traffic: TokenUnits,
}

impl Claim {
    fn of(state: &HolderState) -> Self {
        Self {
            prices: state.prices,
            bytes: state.bytes,
            debt: state.debt,
            counted_at: state.counted_at,
            paid_at: state.paid_at,
        }
    }

    /// The chain's time since which the holder misses its rent. Its debt tells that more exactly than `paid_at`, which
    /// allows small arrears and ignores partial payments.
    fn unpaid_since(&self, token_price: u128) -> u64 {
        let daily_rent = self.prices.storage.rent(self.bytes, DAY, token_price);
        if daily_rent.is_zero() {
            return self.paid_at;
        }
        let unpaid_seconds = self.debt.saturating_mul(U256::from(DAY)) / daily_rent;
        self.counted_at.saturating_sub(unpaid_seconds.saturating_to())
    }
}

/// The earliest time since which any holder is believed to be unpaid. All were paid at about the same time, so none
/// has waited much longer than most. `paid_times` has the `paid_at` of each holder that answers.
fn earliest_believed(mut paid_times: Vec<u64>, quorum: usize, now: u64) -> u64 {
    let has_quorum = paid_times.len() >= quorum;
    let max_unpaid_seconds = if has_quorum { MAX_UNPAID_SECONDS } else { MAX_UNPAID_SECONDS_WITHOUT_QUORUM };
    paid_times.sort_unstable();
    let Some(median) = paid_times.get(paid_times.len() / 2) else { return now };
    let earliest = median.saturating_sub(MAX_SECONDS_BEFORE_MEDIAN);
    earliest.clamp(now.saturating_sub(max_unpaid_seconds), now)
}

/// Begins a holder's account: it has earned what is signed, and its rent and traffic are unpaid from the time that it
/// claims, but not from before `earliest`.
fn begin_account(
    member: &mut Member,
    claim: &Claim,
    payment: ProvenPayment,
    earliest: u64,
    view: &FundView,
    unix_now: u64,
) {
    let account = &mut member.account;
    // Time that this indexer has counted and paid itself is not paid again.
    let known_paid_until = if account.is_paid(view) { account.counted_at.unwrap_or(0) } else { 0 };
    let believed = |claimed_time: u64| claimed_time.max(known_paid_until).clamp(earliest, view.now);

    account.earned = view.precise(account.signed);
    account.counted_at = Some(believed(claim.unpaid_since(view.token.price)));
    account.traffic = account.traffic.max(view.precise(payment.traffic));

    // Sessions go by the readers' clocks and not by the chain's. One that began before the last payment can have gone
    // on after it.
    let seconds_since_payment = view.now - believed(claim.paid_at);
    member.traffic.paid_before = unix_now.saturating_sub(seconds_since_payment + SESSION_SECONDS);
}

/// Sets the prices at which a holder is paid: what it asked for at first, within the owner's ceiling. So a holder
/// cannot raise its prices. One that a lower ceiling sends away is paid as before until it has left.
fn agree_on_prices(member: &mut Member, asked_now: Prices, ceiling: Prices) {
    let asked = *member.asked.get_or_insert(asked_now);
    let paid_so_far = member.prices.unwrap_or(Prices { storage: Price(0), traffic: Price(0) });
    member.prices = Some(Prices {
        storage: asked.storage.min(ceiling.storage).max(paid_so_far.storage),
        traffic: asked.traffic.min(ceiling.traffic).max(paid_so_far.traffic),
    });
    member.is_too_expensive = !asked.is_within(ceiling);
}

/// Learns the prices of the holders that have answered, and what the owner or a lost database has signed for them.
pub(crate) async fn learn(vault: &Vault, states: &States, view: &FundView) -> Result<(), Refusal> {
    let vouchers = vault.parts.market.usage().await?.vouchers();
    let descriptor = vault.descriptor();
    let paid_times = states.values().map(|state| state.paid_at).collect();
    let earliest = earliest_believed(paid_times, descriptor.write_quorum(), view.now);
    for (&provider, state) in states {
        let mut payment = ProvenPayment::default();
        let account = vault.members.get(provider).unwrap_or_default().account;
        if let Some(voucher) = &state.voucher
            && let Some(channel) = view.channel(&Channels::of(vault).holder_key(provider, &account))
            && vouchers.check(voucher, channel, view.fund.owner).is_ok()
        {
            payment =
                ProvenPayment { total: U256::from(voucher.total), traffic: U256::from(voucher.traffic) };
        }
        let claim = Claim::of(state);
        let apply = |member: &mut Member| {
            member.account.signed = member.account.signed.max(payment.total);
            if !member.has_taken_vault() {
                begin_account(member, &claim, payment, earliest, view, unix_now());
            }
            agree_on_prices(member, claim.prices, descriptor.ceiling);
        };
        vault.members.update(provider, apply).await?;
    }
    Ok(())
}

/// Whether a holder has a higher voucher of this indexer than the database. The database gets each voucher before it
/// is sent, so it must have been restored from a backup.
pub(crate) async fn database_lacks_payments(
    vault: &Vault,
    states: &States,
    view: &FundView,
) -> Result<bool, Refusal> {
    let vouchers = vault.parts.market.usage().await?.vouchers();
    for (provider, member) in vault.members.all() {
        if member.has_taken_vault()
            && let Some(state) = states.get(&provider)
            && let Some(voucher) = &state.voucher
            && let Some(channel) = view.channel(&Channels::of(vault).holder_key(provider, &member.account))
            && U256::from(voucher.total) > member.account.signed
            && vouchers.check(voucher, channel, channel.signer).is_ok()
        {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Makes the next [`learn`] begin all accounts anew, after payments that the database does not know.
pub(crate) async fn forget(vault: &Vault) -> Result<(), Refusal> {
    let mut members = vault.members.all();
    vault.index.unused.check_all_again();
    for member in members.values_mut() {
        member.prices = None;
        member.traffic.proven = None;
        member.bytes = 0;
    }
    vault.members.save(members).await
}

#[cfg(test)]
mod tests;
