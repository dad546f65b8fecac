//! The account's spending keys, and what a browser's wallet does with them.

use std::sync::Arc;

use alloy::primitives::Address;
use axum::routing::get;
use axum::{Json, Router};
use iono_client::spending_keys::{Limits, SpendingKey};
use iono_client::{Amount, Client, Error, ErrorKind, Result};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::portal::{Portal, Reader, document};
use crate::handler_error::Answered;

pub(super) fn routes() -> Router<Arc<Portal>> {
    Router::new().route("/api/spending-keys", get(list))
}

#[derive(Serialize, JsonSchema)]
pub(super) struct SpendingKeyRow {
    name: String,
    /// `active`, `expired` or `revoked`.
    state: &'static str,
    #[schemars(with = "Option<String>")]
    signer: Option<Address>,
    wallet: u64,
    token: String,
    /// The most that the key may spend in 24 hours; `None` for a key without a limit.
    daily_limit: Option<Amount>,
    /// What counts against the daily limit now.
    used: Amount,
    free: Amount,
}

/// A key for an account whose secret somebody else has. Amounts are whole tokens.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct NewSpendingKey {
    name: String,
    signer: Address,
    token: Option<String>,
    daily_limit: String,
    deposit: String,
}

async fn list(Reader(client): Reader) -> Answered<Vec<SpendingKeyRow>> {
    client.require_spending_keys().await?;
    let (_, now) = client.chain().head().await?;
    let mut rows = Vec::new();
    for key in client.spending_keys().await? {
        rows.push(row_of(&key, now).await?);
    }
    Ok(Json(rows))
}

async fn row_of(key: &SpendingKey, now: u64) -> Result<SpendingKeyRow> {
    let info = key.info().await?;
    let token = key.token();
    let state = match info.signer {
        None => "revoked",
        Some(_) if info.has_expired(now) => "expired",
        Some(_) => "active",
    };
    Ok(SpendingKeyRow {
        name: key.name().to_owned(),
        state,
        signer: info.signer,
        wallet: key.wallet(),
        token: token.symbol.clone(),
        daily_limit: (info.limits.daily != Limits::NONE.daily).then(|| token.amount(info.limits.daily)),
        used: token.amount(info.used),
        free: token.amount(info.free),
    })
}

impl NewSpendingKey {
    pub(super) async fn create(self, client: &Client) -> Result<Value> {
        let tokens = client.tokens().await?;
        let token = client.pick_token(&tokens, self.token.as_deref())?;
        let daily = token.parse(&self.daily_limit)?;
        let deposit = token.parse(&self.deposit)?;
        if self.signer.is_zero() {
            return Err(Error::new(ErrorKind::Usage, "the zero address cannot sign"));
        }
        if daily.is_zero() || daily >= Limits::NONE.daily {
            return Err(Error::new(
                ErrorKind::Usage,
                format!("{} cannot be a daily limit", self.daily_limit),
            ));
        }
        token.require_balance(client.chain(), client.address().await?, deposit).await?;
        let limits = Limits { daily, ..Limits::NONE };
        let key = client.create_spending_key(&self.name, token, self.signer, limits).await?;
        document(key.deposit(deposit).await?)
    }
}

/// Adds whole tokens to a key's escrow account.
pub(super) async fn fill(client: &Client, name: &str, amount: &str) -> Result<Value> {
    let key = find(client, name).await?;
    document(key.deposit(key.token().parse(amount)?).await?)
}

/// Ends the rights of a key's signer. The money stays in the key's escrow account.
pub(super) async fn revoke(client: &Client, name: &str) -> Result<Value> {
    document(find(client, name).await?.revoke().await?)
}

async fn find(client: &Client, name: &str) -> Result<SpendingKey> {
    let missing = || Error::new(ErrorKind::NotFound, format!("you have no spending key named {name}"));
    client.spending_key_named(name).await?.ok_or_else(missing)
}
