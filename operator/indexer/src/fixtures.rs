//! Values for the tests of rules. Amounts are written in cents of a token that is worth a dollar.

use alloy::primitives::aliases::{U96, U160};
use alloy::primitives::{Address, B256, U256};
use iono_reader::token::Token;
use iono_storage_api::{Channel, ChannelKey, Fund, FundView, PreciseAmount, TokenUnits};
use iono_time::Timestamp;
use iono_vault::{Price, Prices};

pub(crate) const TERABYTE: u64 = 1_000_000_000_000;
/// Keeping a terabyte costs a cent an hour, and sending it a dollar.
pub(crate) const PRICES: Prices = Prices { storage: Price(720_000_000), traffic: Price(100_000_000) };
pub(crate) const TOKEN_PRICE: u128 = 100_000_000;
pub(crate) const NOW: Timestamp = Timestamp::from_secs(1_000_000_000);
pub(crate) const MANAGER: Address = Address::repeat_byte(1);

pub(crate) fn precise(cents: u64) -> PreciseAmount {
    PreciseAmount::from_attotokens(U256::from(cents) * U256::from(10_u64.pow(16)))
}

pub(crate) fn units(cents: u64) -> TokenUnits {
    U256::from(cents * 10_000)
}

/// A fund without channels and without a daily limit.
pub(crate) fn fund(free_cents: u64) -> FundView {
    let mut fund = Fund { free: units(free_cents), ..Fund::default() };
    fund.settings.daily_limit = U256::from(U96::MAX);
    let token = Token {
        id: 1,
        symbol: "USD".to_owned(),
        asset: Address::ZERO,
        decimals: 6,
        enabled: true,
        spon: false,
        price: TOKEN_PRICE,
    };
    FundView::new(fund, token, Vec::new(), NOW)
}

/// A provider's first channel, which [`MANAGER`] signs for.
pub(crate) fn channel(provider: u32, limit_cents: u64) -> Channel {
    let key = ChannelKey { fund: B256::ZERO, payee: U160::from(provider), salt: U96::ZERO };
    Channel { key, signer: MANAGER, limit: units(limit_cents), ..Channel::default() }
}
