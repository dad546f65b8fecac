//! What a pass costs. The hash of its terms is the salt of its fund, so neither side can change them.
//!
//! A pass is a user's prepaid access to one exit, the provider's VPN server. Its money is in a fund on the chain, whose
//! id depends on the salt. The exit is paid from that fund through a channel.

use alloy_primitives::aliases::{U96, U160};
use alloy_primitives::{Address, B256, U256, keccak256};
use alloy_sol_types::SolValue as _;
use iono_reader::token::Token;
use iono_records::PublicKey;
use iono_usage::ChannelKey;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

const GIGABYTE: u64 = 1_000_000_000;

/// Who signs the bill.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "PassMode")]
pub enum Mode {
    /// The exit signs the bill, by its own count. This mode works with stock clients.
    Metered = 0,
    /// The user signs the bill, for what both ends have counted. Only `iono vpn socks` can do that.
    Verified = 1,
}

/// An exit's price of a gigabyte, in 1e-8 dollars.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct DollarPrice(pub u64);

impl DollarPrice {
    /// Decimals of a dollar.
    pub const DECIMALS: u8 = 8;

    /// The price in the token's smallest unit. It is rounded up, and at least one.
    #[must_use]
    pub fn in_token(self, token: &Token) -> U256 {
        let units_per_token = U256::from(10).saturating_pow(U256::from(token.decimals));
        let token_price = U256::from(token.price.max(1));
        let units = U256::from(self.0).saturating_mul(units_per_token).div_ceil(token_price);
        units.max(U256::ONE)
    }
}

/// What user and exit have agreed on.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Terms {
    /// The exit's account, which is the channel's payee.
    pub exit: Address,
    /// The only key that may manage the pass at the exit.
    pub key: PublicKey,
    /// The price of a gigabyte in either direction, in the token's smallest unit.
    pub price: U256,
    /// Who signs the bill.
    pub mode: Mode,
}

impl Terms {
    /// The salt of the pass's fund.
    #[must_use]
    pub fn salt(&self) -> B256 {
        let fields =
            (keccak256("ionosphere vpn pass 1"), self.exit, self.key.0, self.price, self.mode as u16);
        keccak256(fields.abi_encode())
    }

    /// The only channel of that fund.
    #[must_use]
    pub fn channel(&self, fund: B256) -> ChannelKey {
        ChannelKey { fund, payee: U160::from_be_bytes(self.exit.0.0), salt: U96::ZERO }
    }

    /// What so many bytes cost, rounded down.
    #[must_use]
    pub fn cost(&self, bytes: u64) -> U256 {
        self.price.saturating_mul(U256::from(bytes)) / U256::from(GIGABYTE)
    }

    /// The bytes that an amount buys, rounded down.
    #[must_use]
    pub fn bytes_for(&self, amount: U256) -> u64 {
        (amount.saturating_mul(U256::from(GIGABYTE)) / self.price.max(U256::ONE)).saturating_to()
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn terms(price: u128) -> Terms {
        Terms {
            exit: Address::ZERO,
            key: PublicKey(B256::ZERO),
            price: U256::from(price),
            mode: Mode::Metered,
        }
    }

    #[test]
    fn every_term_is_in_the_salt() {
        let changed = [
            terms(2),
            Terms { exit: Address::with_last_byte(1), ..terms(1) },
            Terms { key: PublicKey(B256::with_last_byte(1)), ..terms(1) },
            Terms { mode: Mode::Verified, ..terms(1) },
        ];
        assert!(changed.iter().all(|other| other.salt() != terms(1).salt()));
    }

    proptest! {
        #[test]
        fn what_an_amount_buys_never_costs_more(price in 1..1_u128 << 70, amount in 0..1_u128 << 96) {
            let terms = terms(price);
            let amount = U256::from(amount);
            prop_assert!(terms.cost(terms.bytes_for(amount)) <= amount);
        }
    }
}
