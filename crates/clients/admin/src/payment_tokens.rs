//! The tokens in which tenants pay, and their prices in dollars.

use alloy::primitives::{Address, U256};
use iono_bindings::IPaymentTokens;
use iono_client::governance::PRICE_DECIMALS;
use iono_client::token::Token;
use iono_client::tx::{Step, StepReceipt};
use iono_client::{Client, Error, ErrorKind, Result};
use iono_primitives::money::parse_decimal;

/// A new payment token.
#[derive(Debug, Clone)]
pub struct Enabled {
    /// The token's number, if the receipt shows it.
    pub id: Option<u16>,
    /// The transaction that was sent.
    pub receipt: StepReceipt,
}

/// Makes an asset a payment token, at a price in dollars for a whole token.
pub async fn enable(client: &Client, asset: Address, dollars: &str) -> Result<Enabled> {
    let contract = client.chain().book.payment_tokens;
    let call = IPaymentTokens::enableTokenCall { asset, price: parse_price(dollars)? };
    let receipt = client.send(Step::new("enable_token", format!("enable {asset}"), contract, &call)).await?;
    let id = receipt.event::<IPaymentTokens::TokenEnabled>().map(|event| event.token.saturating_to());
    Ok(Enabled { id, receipt })
}

/// Closes a token to new orders and deposits.
pub async fn disable(client: &Client, token: &Token) -> Result<StepReceipt> {
    let contract = client.chain().book.payment_tokens;
    let call = IPaymentTokens::disableTokenCall { token: U256::from(token.id) };
    client.send(Step::new("disable_token", format!("disable {}", token.symbol), contract, &call)).await
}

/// Sets the price in dollars for a whole token.
pub async fn set_price(client: &Client, token: &Token, dollars: &str) -> Result<StepReceipt> {
    let contract = client.chain().book.payment_tokens;
    let call = IPaymentTokens::setPriceCall { token: U256::from(token.id), price: parse_price(dollars)? };
    client.send(Step::new("set_price", format!("set the price of {}", token.symbol), contract, &call)).await
}

fn parse_price(dollars: &str) -> Result<U256> {
    let price = parse_decimal(dollars.trim_start_matches('$'), PRICE_DECIMALS)
        .map_err(|error| Error::new(ErrorKind::Usage, error))?;
    if price.is_zero() {
        return Err(Error::new(ErrorKind::Usage, "a price is above zero"));
    }
    Ok(price)
}
