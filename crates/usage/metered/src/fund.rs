//! What a fund says about its providers and its money. Nothing here does I/O.
//!
//! Amounts have two scales. *Units* are the smallest units of the fund's token, in which the chain pays. *Precise*
//! amounts count in 1e-18 whole tokens, so that the rent of a few seconds is not rounded to zero.

use std::collections::BTreeSet;

use alloy::primitives::U256;
use alloy::primitives::aliases::U160;
use iono_reader::token::Token;
use iono_records::Price;
use iono_usage::{Channel, ChannelKey, Fund, Payee};

use crate::amount::PreciseAmount;

#[cfg(test)]
mod tests;

const PRECISE_DECIMALS: u32 = 18;
/// A token's price counts in 1e-8 dollars.
const PRICE_UNITS_PER_CENT: u64 = 1_000_000;

/// A fund at one moment.
pub struct FundView {
    /// The fund's money and settings.
    pub fund: Fund,
    /// The fund's token, at today's price.
    pub token: Token,
    /// All channels that were ever opened, oldest first.
    pub channels: Vec<Channel>,
    /// The chain's time in unix seconds, by which rent and retention go.
    pub now: u64,
}

impl FundView {
    /// Returns the channels to a provider, oldest first.
    pub fn channels_of(&self, provider: u32) -> impl DoubleEndedIterator<Item = &Channel> {
        self.channels.iter().filter(move |channel| channel.key.payee == U160::from(provider))
    }

    /// Returns the providers that have a lasting channel. If there is none, as in a fund that was closed, it returns
    /// all that ever had a channel, since they may still have the owner's data.
    #[must_use]
    pub fn providers(&self) -> BTreeSet<u32> {
        let lasting = self.channels.iter().filter(|channel| is_lasting(channel));
        let providers: BTreeSet<u32> = lasting.filter_map(provider_of).collect();
        if providers.is_empty() { self.all_providers() } else { providers }
    }

    /// Returns all providers that ever had a channel.
    #[must_use]
    pub fn all_providers(&self) -> BTreeSet<u32> {
        self.channels.iter().filter_map(provider_of).collect()
    }

    /// Finds the channel with this key.
    #[must_use]
    pub fn channel(&self, key: &ChannelKey) -> Option<&Channel> {
        self.channels.iter().find(|channel| channel.key == *key)
    }

    /// Converts an amount in 1e-18 whole tokens to the token's smallest units, rounded down.
    #[must_use]
    pub fn units(&self, precise: PreciseAmount) -> U256 {
        precise.attotokens() / self.precise_per_unit()
    }

    /// Converts the token's smallest units to an amount in 1e-18 whole tokens.
    #[must_use]
    pub fn precise(&self, units: U256) -> PreciseAmount {
        PreciseAmount::from_attotokens(units.saturating_mul(self.precise_per_unit()))
    }

    /// Returns the cost of keeping `bytes` for `seconds` at `price`, in the fund's token at today's rate.
    #[must_use]
    pub fn rent(&self, price: Price, bytes: u64, seconds: u64) -> PreciseAmount {
        PreciseAmount::from_attotokens(price.rent(bytes, seconds, self.token.price))
    }

    /// Returns the cost of `bytes` that are paid once at `price`, such as traffic, in the fund's token at today's rate.
    #[must_use]
    pub fn cost(&self, price: Price, bytes: u64) -> PreciseAmount {
        PreciseAmount::from_attotokens(price.of(bytes, self.token.price))
    }

    /// Converts cents of a dollar to the smallest units of the fund's token, as [`cents`] does.
    #[must_use]
    pub fn cents(&self, cents: u64) -> U256 {
        self::cents(&self.token, cents)
    }

    fn precise_per_unit(&self) -> U256 {
        let missing_decimals = PRECISE_DECIMALS.saturating_sub(self.token.decimals.into());
        U256::from(10_u64.pow(missing_decimals))
    }
}

/// Converts cents of a dollar to a token's smallest units. The result is rounded down, but is at least one unit.
#[must_use]
pub fn cents(token: &Token, cents: u64) -> U256 {
    let units_per_token = U256::from(10).pow(U256::from(token.decimals));
    let worth = U256::from(cents) * U256::from(PRICE_UNITS_PER_CENT);
    let units = worth * units_per_token / U256::from(token.price.max(1));
    units.max(U256::ONE)
}

/// Whether a channel is open, and nobody has given notice to close it.
#[must_use]
pub fn is_lasting(channel: &Channel) -> bool {
    !channel.closed && channel.closesAt.is_zero()
}

/// The provider that a channel pays, or `None` if it pays a plain address.
fn provider_of(channel: &Channel) -> Option<u32> {
    if let Payee::Provider(id) = channel.key.payee.into() { Some(id) } else { None }
}
