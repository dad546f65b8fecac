//! Finds the payment tokens that the settings or a command name, by the same rules as `iono`.

#[cfg(test)]
mod tests;

use alloy::primitives::aliases::U48;
use anyhow::{Context as _, Result};
use iono_host::config::{AcceptedTokens, Config, MAX_TOKENS, TokenName};
use iono_reader::chain::Chain;
use iono_reader::token::Tokens;

/// Reads the market's payment tokens.
pub(crate) async fn of_market(config: &Config) -> Result<Tokens> {
    let chain = Chain::connect(&config.chain.rpc, config.chain.address_book()?).await?;
    Ok(Tokens::load(&chain).await?)
}

/// The number of the token with this symbol, number or address.
pub(crate) fn find(market: &Tokens, name: &str) -> Result<u16> {
    Ok(market.find(name).map_err(|error| iono_setup::with_hint(error.into()))?.id)
}

/// The bits of the accepted tokens, as the registry's record has them.
pub(crate) fn mask(accepted: &AcceptedTokens, market: &Tokens) -> Result<U48> {
    let number_of = |name: &TokenName| match name {
        // A number may be that of a token which governance has yet to add.
        TokenName::Number(number) => Ok(*number),
        TokenName::Text(text) => find(market, text).context("public.tokens"),
    };
    let numbers: Vec<u16> = match accepted {
        AcceptedTokens::All => market.0.iter().filter(|token| token.enabled).map(|token| token.id).collect(),
        AcceptedTokens::Named(names) => names.iter().map(number_of).collect::<Result<_>>()?,
    };
    Ok(numbers.into_iter().fold(U48::ZERO, |mask, number| mask | (U48::ONE << usize::from(number))))
}

/// The tokens of a record by their symbols, such as `SPON, TESTUSD`.
pub(crate) fn describe(mask: U48, market: &Tokens) -> String {
    let symbol =
        |number: u16| market.by_id(number).map_or_else(|_| number.to_string(), |token| token.symbol.clone());
    let symbols: Vec<String> =
        (0..MAX_TOKENS).filter(|number| mask.bit(usize::from(*number))).map(symbol).collect();
    symbols.join(", ")
}
