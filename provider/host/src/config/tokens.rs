//! The setting `public.tokens`. Only the chain knows which token a name means, so the names are kept as written.

use serde::{Deserialize, Serialize};

/// The number of tokens that a provider's record has bits for.
pub const MAX_TOKENS: u16 = 48;

/// The payment tokens that a provider accepts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase", expecting = "write \"all\", or a list such as [\"SPON\", \"TESTUSD\"]")]
pub enum AcceptedTokens {
    /// All tokens that are enabled when the provider's record is written.
    All,
    /// Only the tokens in this list.
    #[serde(untagged)]
    Named(Vec<TokenName>),
}

/// A payment token as the owner names it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum TokenName {
    /// The token's number in the market.
    Number(u16),
    /// The token's symbol or address.
    Text(String),
}

impl Default for AcceptedTokens {
    /// A file without the setting accepts SPON alone.
    fn default() -> Self {
        Self::Named(vec![TokenName::Number(0)])
    }
}

impl AcceptedTokens {
    pub(super) fn is_valid(&self) -> bool {
        let Self::Named(names) = self else { return true };
        let is_too_high =
            |name: &TokenName| matches!(name, TokenName::Number(number) if *number >= MAX_TOKENS);
        !names.is_empty() && !names.iter().any(is_too_high)
    }
}
