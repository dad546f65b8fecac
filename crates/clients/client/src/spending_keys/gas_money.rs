//! A sum for gas, in ether or in the token that a paymaster takes.

use std::fmt;
use std::ops::AddAssign;

use alloy::primitives::U256;
use iono_error::{Error, ErrorKind, Result};
use iono_primitives::money::format_decimal;
use iono_reader::amount::{Amount, ETHER_DECIMALS};
use iono_reader::chain::Chain;
use iono_reader::whole_price::Gas;
use iono_transactor::paymaster::GasPayment;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// People are shown this many digits of an amount of ether.
const SHOWN_ETHER_DIGITS: usize = 4;

/// A sum for gas: ether, the token that the market's paymaster takes, or both. It is displayed as `0.024 ether` or
/// `1.5 USDC`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct GasMoney {
    /// The ether, in wei.
    pub wei: U256,
    /// The tokens, if the sum can have any.
    pub tokens: Option<Amount>,
}

/// Tokens with which an account pays gas, through the market's paymaster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct GasTokens {
    /// The amount in whole tokens.
    pub amount: String,
    /// The token's symbol.
    pub token: String,
}

impl GasMoney {
    /// A sum of ether alone.
    pub fn ether(wei: U256) -> Self {
        Self { wei, tokens: None }
    }

    /// A sum of the paymaster's token alone.
    pub fn tokens(tokens: Amount) -> Self {
        Self { wei: U256::ZERO, tokens: Some(tokens) }
    }

    /// Parses whole tokens of the market's paymaster, such as `2.5`.
    pub async fn parse_tokens(chain: &Chain, text: &str) -> Result<Self> {
        let GasPayment::Token(tariff) = GasPayment::without_ether(chain).await? else {
            return Err(Error::new(
                ErrorKind::Usage,
                "this market has no paymaster that takes a token for gas",
            )
            .hint("nothing was sent; leave out --gas-tokens"));
        };
        Ok(Self::tokens(tariff.token.amount(tariff.token.parse(text)?)))
    }

    /// Whether it has neither ether nor tokens.
    pub fn is_zero(&self) -> bool {
        self.wei.is_zero() && self.token_units().is_zero()
    }

    /// The tokens in their smallest unit.
    pub fn token_units(&self) -> U256 {
        self.tokens.as_ref().map_or(U256::ZERO, |tokens| tokens.units)
    }

    /// The symbol of the token, if that is what this sum pays gas with, so that a refill should be in it too. `None` if
    /// the sum has ether and no tokens, or can have no tokens.
    pub fn token_in_use(&self) -> Option<&str> {
        let tokens = self.tokens.as_ref().filter(|tokens| self.wei.is_zero() || !tokens.units.is_zero())?;
        Some(&tokens.symbol)
    }

    /// Whole ether for people, cut off after a few digits.
    pub fn short_ether(&self) -> String {
        let hidden_digits = self.wei.to_string().len().saturating_sub(SHOWN_ETHER_DIGITS);
        let step = U256::from(10).pow(U256::from(hidden_digits.min(ETHER_DECIMALS.into())));
        format_decimal(self.wei / step * step, ETHER_DECIMALS)
    }

    /// The tokens as documents show them.
    pub fn gas_tokens(&self) -> Option<GasTokens> {
        let tokens = self.tokens.as_ref()?;
        Some(GasTokens { amount: tokens.plain(), token: tokens.symbol.clone() })
    }

    /// What an account that has `held` lacks of this sum.
    #[must_use]
    pub fn lacking_in(&self, held: &Self) -> Self {
        self.compared_with(held, U256::saturating_sub)
    }

    /// What fills an account that has `held` to this sum. Nothing is added while half is left, so that a repeated command
    /// pays only once.
    #[must_use]
    pub fn refill_of(&self, held: &Self) -> Self {
        self.compared_with(
            held,
            |full, held| if held < full / U256::from(2) { full - held } else { U256::ZERO },
        )
    }

    fn compared_with(&self, held: &Self, compare: impl Fn(U256, U256) -> U256) -> Self {
        let of_tokens = |own: Amount| Amount { units: compare(own.units, held.token_units()), ..own };
        Self { wei: compare(self.wei, held.wei), tokens: self.tokens.clone().map(of_tokens) }
    }
}

impl From<&GasMoney> for Gas {
    fn from(money: &GasMoney) -> Self {
        Self { wei: money.wei, token_units: money.token_units() }
    }
}

impl AddAssign for GasMoney {
    fn add_assign(&mut self, other: Self) {
        let units = self.token_units().saturating_add(other.token_units());
        self.wei = self.wei.saturating_add(other.wei);
        self.tokens = self.tokens.take().or(other.tokens).map(|tokens| Amount { units, ..tokens });
    }
}

impl fmt::Display for GasMoney {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&describe_gas(&self.short_ether(), self.gas_tokens().as_ref()))
    }
}

/// The two fields of a document for a sum for gas, as text. A part that is zero is left out if there is another.
pub fn describe_gas(ether: &str, tokens: Option<&GasTokens>) -> String {
    match tokens {
        Some(GasTokens { amount, token }) if ether == "0" => format!("{amount} {token}"),
        Some(GasTokens { amount, token }) if amount != "0" => format!("{ether} ether and {amount} {token}"),
        _ => format!("{ether} ether"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn money(wei: u64, cents: Option<u64>) -> GasMoney {
        let tokens =
            cents.map(|cents| Amount { units: U256::from(cents), decimals: 2, symbol: "USD".into() });
        GasMoney { wei: U256::from(wei), tokens }
    }

    #[test]
    fn a_sum_is_shown_in_the_currencies_that_it_has() {
        for (wei, cents, text, token_in_use) in [
            (0, None, "0 ether", None),
            (35_155_445_999_155_446, None, "0.03515 ether", None),
            (24_000_000_012_000_000, Some(0), "0.024 ether", None),
            (0, Some(0), "0 USD", Some("USD")),
            (0, Some(150), "1.5 USD", Some("USD")),
            (24_000_000_000_000_000, Some(150), "0.024 ether and 1.5 USD", Some("USD")),
        ] {
            assert_eq!(money(wei, cents).to_string(), text);
            assert_eq!(money(wei, cents).token_in_use(), token_in_use, "{text}");
        }
    }

    #[test]
    fn a_sum_is_filled_again_in_its_own_currency_once_half_is_gone() {
        for (full, held, refill) in [
            (money(80, None), money(40, None), money(0, None)),
            (money(80, None), money(39, Some(500)), money(41, None)),
            (money(0, Some(80)), money(0, Some(90)), money(0, Some(0))),
            (money(0, Some(80)), money(500, Some(39)), money(0, Some(41))),
            (GasMoney::default(), money(0, None), GasMoney::default()),
        ] {
            assert_eq!(full.refill_of(&held), refill);
        }
    }

    #[test]
    fn the_returns_of_several_signers_add_up() {
        let mut total = GasMoney::default();
        for returned in [money(5, None), money(0, Some(7)), money(1, Some(2)), money(1, None)] {
            total += returned;
        }
        assert_eq!(total, money(7, Some(9)));
    }
}
