//! A holder can rely only on money that the owner cannot withdraw, so a *channel* reserves a part of the fund for it.
//! These rules say how much, and when a channel ends. No I/O.
//!
//! To *raise* a channel is to reserve more in it. That takes a transaction, so a raise covers weeks of rent. The fund's
//! *manager* is the vault's present indexer. A channel is *lasting* until it is closed or gets *notice*, after which
//! its payee has three days to redeem its last voucher.
//!
//! The channels are also the chain's only list of a vault's holders. So a new indexer must not end those of the former
//! one all at once.

use alloy_primitives::aliases::{U96, U160};
use alloy_primitives::{Address, U256};
use iono_primitives::ProviderId;
use iono_records::{Channel, FundState, PreciseAmount, SignedVoucher, TokenUnits};

/// Cents that a new channel reserves, and that a raise adds at least.
pub const MIN_RESERVE_CENTS: u64 = 10;
/// Days of rent in a holder's channel at or below which the channel is raised.
const MIN_RESERVE_DAYS: u64 = 7;
/// Days of rent that a raise reserves.
const TARGET_RESERVE_DAYS: u64 = 21;
/// Least unspent cents of a channel that counts as having money. One with less may have promised all of it, in a
/// voucher that is not worth its gas yet.
const MIN_UNSPENT_CENTS: u64 = 200;

/// The money that a channel should have beyond what its payee has earned.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Reserve {
    /// The reserve at or below which the channel is raised.
    pub minimum: PreciseAmount,
    /// The reserve that a raise restores.
    pub target: PreciseAmount,
}

/// Whether a channel has more than the minimum of its [`Reserve`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Coverage {
    /// The channel needs no raise.
    Sufficient,
    /// The channel needs a raise.
    Short,
}

impl Reserve {
    /// The reserve of a holder with this rent for a day.
    pub fn for_rent(daily_rent: PreciseAmount) -> Self {
        Self { minimum: daily_rent * MIN_RESERVE_DAYS, target: daily_rent * TARGET_RESERVE_DAYS }
    }

    /// Whether a channel with this limit needs a raise.
    pub fn coverage(self, earned: PreciseAmount, limit: TokenUnits, view: &FundState) -> Coverage {
        if limit > view.units(earned + self.minimum) { Coverage::Sufficient } else { Coverage::Short }
    }

    /// By how much a channel's limit should rise, if the fund has the money.
    pub fn wanted_raise(self, earned: PreciseAmount, limit: TokenUnits, view: &FundState) -> TokenUnits {
        if self.coverage(earned, limit, view) == Coverage::Sufficient {
            return TokenUnits::ZERO;
        }
        let missing = view.units(earned + self.target).saturating_sub(limit);
        // A smaller raise would not be worth its gas.
        missing.max(view.cents(MIN_RESERVE_CENTS))
    }
}

/// What the fund's free money and its daily limit allow the indexer to reserve.
pub fn reservable(view: &FundState) -> TokenUnits {
    let fund = &view.fund;
    let left_today = fund.settings.daily_limit.saturating_sub(fund.reserved_today);
    fund.free.min(left_today)
}

/// Takes as much of `wanted` from the view's free money as is allowed, and returns that amount.
pub fn reserve(view: &mut FundState, wanted: TokenUnits) -> TokenUnits {
    let amount = wanted.min(reservable(view));
    view.fund.free -= amount;
    view.fund.reserved_today += amount;
    amount
}

/// The newest lasting channel to `payee` that `signer` signs for.
pub fn lasting_channel(view: &FundState, payee: U160, signer: Address) -> Option<&Channel> {
    view.channels
        .iter()
        .rfind(|channel| channel.key.payee == payee && channel.signer == signer && channel.is_lasting())
}

/// The salt of a payee's next channel, the number that tells its channels apart. It follows from the chain, so a
/// repeated attempt opens no second channel.
pub fn next_salt(view: &FundState, payee: U160) -> U96 {
    let earlier = view.channels.iter().filter(|channel| channel.key.payee == payee);
    match earlier.map(|channel| channel.key.salt).max() {
        Some(highest) => highest.saturating_add(U96::ONE),
        None => U96::ZERO,
    }
}

/// The total of the voucher by which the owner pays `amount` more. A voucher promises all that a channel has ever paid, so it
/// continues the holder's last one, or what the chain has paid out if that is more.
pub fn next_total(
    last_voucher_total: Option<TokenUnits>,
    paid_on_chain: TokenUnits,
    amount: TokenUnits,
) -> TokenUnits {
    last_voucher_total.unwrap_or_default().max(paid_on_chain) + amount
}

/// The lasting channel with the most money left, if that is more than a little.
pub fn fullest_channel(view: &FundState) -> Option<&Channel> {
    let unspent = |channel: &Channel| channel.limit.saturating_sub(channel.paid);
    let lasting = view.channels.iter().filter(|channel| channel.is_lasting());
    let fullest = lasting.max_by_key(|channel| unspent(channel))?;
    (unspent(fullest) >= view.cents(MIN_UNSPENT_CENTS)).then_some(fullest)
}

/// The next step towards the end of a channel.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Ending {
    /// Nothing is to be done now.
    Keep,
    /// The channel is no longer needed.
    GiveNotice,
    /// The channel's notice is over.
    Close,
}

/// Decides what the fund's `manager` does with a channel. `holders` are the providers of the vault's members, and
/// `unheard` those that have not answered this manager yet. These keep their old channels, since their last vouchers
/// cannot be redeemed once those are closed.
pub fn ending(
    channel: &Channel,
    view: &FundState,
    manager: Address,
    holders: &[ProviderId],
    unheard: &[ProviderId],
) -> Ending {
    if channel.closed {
        return Ending::Keep;
    }
    if let Some(closes_at) = channel.closes_at {
        let is_over = closes_at <= view.now;
        return if is_over { Ending::Close } else { Ending::Keep };
    }
    // The manager gives notice on its own channels when it releases a holder. The rest of this function is about
    // channels that somebody else signs for, such as a former indexer.
    if channel.signer == manager {
        return Ending::Keep;
    }
    // The channels name the holders, so a holder keeps the channel of a former indexer until it has a new one.
    let payee = channel.key.payee;
    let provider = channel.key.provider();
    let is_holder = provider.is_some_and(|provider| holders.contains(&provider));
    let is_heard = provider.is_none_or(|provider| !unheard.contains(&provider));
    let is_replaced = is_heard && lasting_channel(view, payee, manager).is_some();
    if is_replaced || !is_holder || has_to_free_money(channel, view) {
        Ending::GiveNotice
    } else {
        Ending::Keep
    }
}

/// Whether a new `manager` redeems a holder's last voucher itself. It is going to end that channel, and the holder may be
/// away then.
pub fn is_left_over(voucher: &SignedVoucher, channel: &Channel, manager: Address) -> bool {
    channel.signer != manager
        && !channel.closed
        && channel.paid < U256::from(voucher.total).min(channel.limit)
}

/// Whether an old channel has to end to free money. Without free money no new channel can be opened, so the fullest
/// ends first, while the others name the holders.
fn has_to_free_money(channel: &Channel, view: &FundState) -> bool {
    let is_any_ending = view.channels.iter().any(|other| !other.closed && !other.is_lasting());
    let is_fullest = fullest_channel(view).is_some_and(|fullest| fullest.key == channel.key);
    view.fund.free.is_zero() && !is_any_ending && is_fullest
}

#[cfg(test)]
mod tests;
