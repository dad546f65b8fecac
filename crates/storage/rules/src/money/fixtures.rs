//! Values for the tests of rules. Amounts are written in cents of a token that is worth a dollar.

use alloy_primitives::aliases::{U96, U160};
use alloy_primitives::{Address, B256, Bytes, U256};
use iono_records::{
    Channel, ChannelKey, Fund, FundState, PreciseAmount, SignedVoucher, TokenRate, TokenUnits,
};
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
pub(crate) fn fund(free_cents: u64) -> FundState {
    let mut fund = Fund { free: units(free_cents), ..Fund::default() };
    fund.settings.daily_limit = U256::from(U96::MAX);
    let rate = TokenRate { decimals: 6, price: TOKEN_PRICE, is_enabled: true };
    FundState { fund, rate, channels: Vec::new(), now: NOW }
}

/// A provider's first channel, which [`MANAGER`] signs for.
pub(crate) fn channel(provider: u32, limit_cents: u64) -> Channel {
    let key = ChannelKey { fund: B256::ZERO, payee: U160::from(provider), salt: U96::ZERO };
    Channel { key, signer: MANAGER, limit: units(limit_cents), ..Channel::default() }
}

/// A voucher for the first channel of provider 1.
pub(crate) fn voucher(cents: u64) -> SignedVoucher {
    SignedVoucher {
        key: channel(1, 0).key,
        total: units(cents).to(),
        traffic: U96::ZERO,
        signature: Bytes::new(),
    }
}
