//! What commands ask for that takes the hot key. Only one process may send with it: the daemon if it runs, else the
//! command itself.

use std::path::Path;

use alloy::primitives::{Address, U256};
use iono_bindings::{ILeaseBook, IProviderRegistry};
use iono_chain::{SendError, Sender};
use iono_database::SharedStore;
use iono_host::market::reader::ChainReader;
use iono_host::market::state::MarketState;
use iono_lease_api::Notice;
use iono_primitives::{CloseReason, LeaseId, ProviderId, TokenId};
use iono_time::Timestamp;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::notice;
use crate::pins::{self, PinError};
use crate::settlement::{self, SettlementError};
use crate::transactor::send_again;

/// A command's request.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Request {
    /// Stop or allow new leases.
    Drain(bool),
    /// Stop new leases, and announce maintenance at this unix time.
    Maintenance(u64),
    /// Stop new leases, and announce maintenance with an expected end. A daemon of an earlier release knows only
    /// `Maintenance`.
    MaintenanceWithEnd(Notice),
    /// Settle everything and cash out.
    CashOut(Option<u16>),
    /// Close a lease before its end.
    Close(u64),
    /// Make and announce a new TLS key.
    RotatePin,
    /// Allow only this owner to register the hot key.
    Admit(Address),
}

/// Drains with this notice to the tenants, which replaces an earlier one. Without a notice it allows new leases again.
///
/// # Errors
/// What the store, the contract or the sender says.
pub async fn drain(
    sender: &Sender,
    reader: &ChainReader,
    store: &SharedStore,
    me: ProviderId,
    notice: Option<Notice>,
) -> Result<Value, SendError> {
    let draining = notice.is_some();
    let call = IProviderRegistry::setDrainingCall { provider: me.into(), draining };
    let to = reader.address_book().provider_registry;
    let mined = send_again(sender, &format!("drain:{draining}"), to, call).await?;
    let notice = notice.unwrap_or_default();
    notice::save(store, notice).await?;
    let mut result = json!({ "draining": draining, "transaction": mined.transaction });
    if let Some(time) = notice.maintenance_at {
        result["maintenance"] = notice::format_time(time).into();
    }
    if let Some(time) = notice.maintenance_until {
        result["maintenance_until"] = notice::format_time(time).into();
    }
    Ok(result)
}

/// Settles these leases, then cashes out one token or all.
///
/// # Errors
/// [`SettlementError`].
pub async fn cash_out(
    sender: &Sender,
    reader: &ChainReader,
    me: ProviderId,
    leases: &[LeaseId],
    token: Option<u16>,
) -> Result<Value, SettlementError> {
    let tokens = match token {
        Some(token) => vec![TokenId(token)],
        None => reader.token_ids().await?,
    };
    Ok(json!(settlement::settle_and_cash_out(sender, reader, me, leases, &tokens).await?))
}

/// The leases that a cash-out settles. One whose tenant may be owed downtime waits for the daemon to give that back.
#[must_use]
pub fn leases_to_settle(market: &MarketState) -> Vec<LeaseId> {
    let now = Timestamp::now();
    let leases = market.leases().values().filter(|lease| !lease.is_done() && lease.may_be_settled(now));
    leases.map(|lease| lease.id).collect()
}

/// The leases that are not done yet.
#[must_use]
pub fn open_leases(market: &MarketState) -> Vec<LeaseId> {
    market.leases().values().filter(|lease| !lease.is_done()).map(|lease| lease.id).collect()
}

/// Closes a lease before its end.
///
/// # Errors
/// What the contract or the sender says.
pub async fn close(sender: &Sender, reader: &ChainReader, lease: u64) -> Result<Value, SendError> {
    let call = ILeaseBook::closeByProviderCall {
        lease: U256::from(lease),
        reason: CloseReason::ProviderClosed.code(),
    };
    let mined = send_again(sender, &format!("close:{lease}"), reader.address_book().lease_book, call).await?;
    Ok(json!({ "closed": lease, "transaction": mined.transaction }))
}

/// Makes and announces a new TLS key.
///
/// # Errors
/// [`PinError`].
pub async fn rotate_pin(
    sender: &Sender,
    reader: &ChainReader,
    me: ProviderId,
    data_dir: &Path,
) -> Result<Value, PinError> {
    let pin = pins::rotate(data_dir, sender, reader, me).await?;
    Ok(json!({ "pin": pin.to_string() }))
}

/// Allows only this owner to register the hot key. This works before the provider is registered.
///
/// # Errors
/// What the contract or the sender says.
pub async fn admit(sender: &Sender, reader: &ChainReader, owner: Address) -> Result<Value, SendError> {
    let call = IProviderRegistry::admitCall { owner };
    let to = reader.address_book().provider_registry;
    let mined = send_again(sender, &format!("admit:{owner}"), to, call).await?;
    Ok(json!({ "admitted": owner, "transaction": mined.transaction }))
}
