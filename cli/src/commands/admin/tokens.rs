//! `iono admin token`: the payment tokens.

use alloy::primitives::{Address, U256};
use iono_admin::payment_tokens;
use iono_client::Result;
use iono_client::governance::PRICE_DECIMALS;
use iono_client::token::Tokens;
use iono_primitives::money::format_decimal;
use serde::Serialize;

use crate::args::admin::Token as Args;
use crate::commands::sent;
use crate::context::Context;
use crate::output::{Report, table};

#[derive(Serialize)]
struct TokenEnabled<'a> {
    asset: Address,
    price: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    id: Option<u16>,
}

#[derive(Serialize)]
struct TokenChanged<'a> {
    token: &'a str,
    id: u16,
    #[serde(skip_serializing_if = "Option::is_none")]
    price: Option<&'a str>,
}

pub(super) async fn run(context: &Context, args: &Args) -> Result<Report> {
    let client = context.client().await?;
    let tokens = client.tokens().await?;
    match args {
        Args::Enable { asset, price } => {
            let enabled = payment_tokens::enable(client, *asset, price).await?;
            let result = TokenEnabled { asset: *asset, price, id: enabled.id };
            Ok(sent::report(enabled.receipt, result, format!("{asset} is a payment token at ${price} now")))
        }
        Args::Disable { token } => {
            let token = tokens.find(token)?;
            let receipt = payment_tokens::disable(client, token).await?;
            let result = TokenChanged { token: &token.symbol, id: token.id, price: None };
            let text = format!("{} takes no new orders and deposits; what is there can leave", token.symbol);
            Ok(sent::report(receipt, result, text))
        }
        Args::Price { token, price } => {
            let token = tokens.find(token)?;
            let receipt = payment_tokens::set_price(client, token, price).await?;
            let result = TokenChanged { token: &token.symbol, id: token.id, price: Some(price) };
            Ok(sent::report(receipt, result, format!("a {} counts as ${price} now", token.symbol)))
        }
        Args::List => Ok(list(&tokens)),
    }
}

fn list(Tokens(tokens): &Tokens) -> Report {
    let rows = tokens.iter().map(|token| {
        vec![
            token.id.to_string(),
            token.symbol.clone(),
            if token.enabled { "enabled" } else { "disabled" }.to_owned(),
            format!("${}", format_decimal(U256::from(token.price), PRICE_DECIMALS)),
            token.decimals.to_string(),
            token.asset.to_string(),
        ]
    });
    Report::new(tokens, table(&["ID", "TOKEN", "STATE", "PRICE", "DECIMALS", "CONTRACT"], rows))
}
