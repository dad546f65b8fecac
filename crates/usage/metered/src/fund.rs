//! A fund as it was read from the chain.

use std::ops::{Deref, DerefMut};

use iono_reader::token::Token;
use iono_records::{Channel, Fund, FundState, TokenRate, TokenUnits};
use iono_time::Timestamp;

/// A [`FundState`], to which it dereferences, together with the token that parses and shows its amounts.
pub struct FundView {
    state: FundState,
    /// The fund's token, at today's price.
    pub token: Token,
}

impl FundView {
    /// Joins what was read from one block, whose time is `now`. `channels` has the oldest first.
    #[must_use]
    pub fn new(fund: Fund, token: Token, channels: Vec<Channel>, now: Timestamp) -> Self {
        Self { state: FundState { fund, rate: rate_of(&token), channels, now }, token }
    }
}

impl Deref for FundView {
    type Target = FundState;

    fn deref(&self) -> &FundState {
        &self.state
    }
}

impl DerefMut for FundView {
    fn deref_mut(&mut self) -> &mut FundState {
        &mut self.state
    }
}

/// Converts cents of a dollar to a token's smallest units. The result is rounded down, but is at least one unit.
#[must_use]
pub fn cents(token: &Token, cents: u64) -> TokenUnits {
    rate_of(token).cents(cents)
}

/// Whether a channel of the contract is open, and nobody has given notice to close it.
#[must_use]
pub fn is_lasting(channel: &iono_usage::Channel) -> bool {
    !channel.closed && channel.closesAt.is_zero()
}

fn rate_of(token: &Token) -> TokenRate {
    TokenRate { decimals: token.decimals, price: token.price, is_enabled: token.enabled }
}
