//! Sells and grants the licenses of Slark nodes, and limits their tiers (SP-46, SP-48).

use alloy::primitives::aliases::U96;
use alloy::primitives::{Address, U256};
use iono_bindings::{ISlarkLicense, ISlarkRegistry, Sale};
use iono_client::token::Token;
use iono_client::tx::{Step, StepReceipt};
use iono_client::{Client, Error, ErrorKind, Result, slark};
use serde::Serialize;

/// The sale of a tier's licenses, as it was set.
#[derive(Debug, Clone)]
pub struct SaleSet {
    /// The token in which buyers pay.
    pub token: Token,
    /// The price of a license, in the token's smallest unit.
    pub price: U256,
    /// The transaction that was sent.
    pub receipt: StepReceipt,
}

/// Licenses that were given away.
#[derive(Debug, Clone, Serialize)]
pub struct Granted {
    /// The tier of the granted licenses.
    pub tier: u8,
    /// The licenses.
    pub granted: Vec<GrantedLicense>,
    /// The transactions that were sent.
    pub transactions: Vec<StepReceipt>,
}

/// A license that was given away.
#[derive(Debug, Clone, Serialize)]
pub struct GrantedLicense {
    /// The license's number.
    pub license: u32,
    /// Who got the license.
    pub owner: Address,
}

/// Offers `count` licenses of a tier, each for a price in whole tokens.
pub async fn set_sale(
    client: &Client,
    tier: u8,
    count: u32,
    price: &str,
    token: Option<&str>,
) -> Result<SaleSet> {
    let tokens = client.tokens().await?;
    let token = client.pick_token(&tokens, token)?;
    let units = token.parse(price)?;
    let Ok(stored_price) = U96::try_from(units.saturating_to::<u128>()) else {
        return Err(Error::new(ErrorKind::Usage, format!("{price} is too large a price")));
    };
    let sale = Sale { asset: token.asset, price: stored_price, left: count };
    let call = ISlarkLicense::setSaleCall { tier: U256::from(tier), sale };
    let contract = *slark::licenses(client.chain())?.address();
    let doing = format!("sell licenses of tier {tier}");
    let receipt = client.send(Step::new("set_sale", doing, contract, &call)).await?;
    Ok(SaleSet { token: token.clone(), price: units, receipt })
}

/// Gives each account a new license.
pub async fn grant(client: &Client, accounts: &[Address], tier: u8) -> Result<Granted> {
    let contract = *slark::licenses(client.chain())?.address();
    let steps = accounts.iter().map(|&to| {
        let call = ISlarkLicense::grantCall { to, tier: U256::from(tier) };
        Step::new("grant", format!("grant {to} a license"), contract, &call)
    });
    let sender = client.sender().await?;
    let transactions = sender.send_each(steps.collect()).await?;
    sender.finish()?;
    let granted = transactions
        .iter()
        .filter_map(StepReceipt::event::<ISlarkLicense::LicenseSold>)
        .map(|event| GrantedLicense { license: event.license.saturating_to(), owner: event.owner })
        .collect();
    Ok(Granted { tier, granted, transactions })
}

/// Sets how many licenses can be promoted into a tier.
pub async fn set_places(client: &Client, tier: u8, places: u32) -> Result<StepReceipt> {
    let registry = *slark::registry(client.chain())?.address();
    let call = ISlarkRegistry::setPlacesCall { tier: U256::from(tier), places: U256::from(places) };
    client.send(Step::new("set_places", format!("set the places of tier {tier}"), registry, &call)).await
}
