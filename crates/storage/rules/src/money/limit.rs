//! The daily limit of a vault's fund, which is the most that the indexer may reserve for holders in a day. An
//! *automatic* limit follows the rent, and an explicit one stays.
//!
//! Only the owner's key can set a limit. The rent is worked out from the owner's own journal and ceiling, so the
//! indexer cannot have it raised.

use std::time::Duration;

use alloy_primitives::U256;
use iono_records::{FundState, TokenUnits};
use iono_vault::{DATA_SHARDS, MONTH, Price, SHARDS};

/// An automatic limit ends in these digits of the token's smallest unit. That is how the chain records that a limit is
/// automatic: the contract has no field for this, and every machine of the owner has to know it.
const MARK: u64 = 777;
const MARK_MODULUS: u64 = 1_000;
/// The least automatic limit, in cents. It lets the indexer open the channels of the largest vault on its first day.
pub const MIN_AUTOMATIC_CENTS: u64 = 200;
/// Days in which the first automatic limit lets the whole fund be reserved, so that limit is a tenth of the fund.
const DAYS_TO_RESERVE_ALL: u64 = 10;
/// The percentage that a raise adds to the needed limit, so that a growing vault needs few transactions.
const HEADROOM_PERCENT: u64 = 25;

/// What a vault stores, by its owner's journal and descriptor.
#[derive(Debug, Clone, Copy)]
pub struct Stored {
    /// The size of the slices in use, and of those that were freed lately and are still billed.
    pub bytes: u64,
    /// The copies of a slice that is not coded.
    pub replicas: u8,
    /// Whether large slices are shards.
    pub is_coded: bool,
    /// The most that a holder may ask for storage.
    pub ceiling: Price,
}

/// The most that the indexer may reserve of a fund in a day, and how that amount is chosen.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DailyLimit {
    /// The owner's commands raise the limit when the rent grows.
    Automatic(TokenUnits),
    /// The limit stays until the owner names another amount.
    Explicit(TokenUnits),
}

impl DailyLimit {
    /// Reads the limit that a fund has on the chain.
    #[must_use]
    pub fn of(view: &FundState) -> Self {
        Self::decode(view.fund.settings.daily_limit)
    }

    fn decode(amount: TokenUnits) -> Self {
        let has_mark = amount % U256::from(MARK_MODULUS) == U256::from(MARK);
        if has_mark { Self::Automatic(amount) } else { Self::Explicit(amount) }
    }
}

/// The limit for an amount that the owner has named. It is one unit less if it would look automatic.
#[must_use]
pub fn explicit(asked: TokenUnits) -> TokenUnits {
    match DailyLimit::decode(asked) {
        DailyLimit::Automatic(_) => asked - U256::ONE,
        DailyLimit::Explicit(_) => asked,
    }
}

/// The automatic limit with which a fund begins. `minimum` is worth [`MIN_AUTOMATIC_CENTS`].
#[must_use]
pub fn first(balance: TokenUnits, minimum: TokenUnits) -> TokenUnits {
    let tenth = balance / U256::from(DAYS_TO_RESERVE_ALL);
    marked(tenth.max(minimum))
}

/// The limit that the owner sets now, or `None` if the fund keeps the one that it has.
///
/// It has room for a month's rent. So the indexer can pay a vault's debts on the day on which money comes, and a
/// download of everything does not stop.
#[must_use]
pub fn raised(stored: Stored, view: &FundState) -> Option<TokenUnits> {
    let DailyLimit::Automatic(present) = DailyLimit::of(view) else { return None };
    let held_bytes = if stored.is_coded {
        stored.bytes.saturating_mul(SHARDS as u64) / DATA_SHARDS as u64
    } else {
        stored.bytes.saturating_mul(stored.replicas.into())
    };
    let needed = view.units(view.rent(stored.ceiling, held_bytes, Duration::from_secs(MONTH)));
    let headroom = needed * U256::from(HEADROOM_PERCENT) / U256::from(100);
    (present < needed).then(|| marked(needed + headroom))
}

/// The least automatic limit of at least `amount`.
fn marked(amount: TokenUnits) -> TokenUnits {
    let modulus = U256::from(MARK_MODULUS);
    let mark = U256::from(MARK);
    amount.saturating_sub(mark).div_ceil(modulus) * modulus + mark
}

#[cfg(test)]
mod tests;
