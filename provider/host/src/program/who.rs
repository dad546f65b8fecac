//! `provider who` and `fizz who`: from a connection that a complaint names to its lease, escrow account and owner.
//!
//! It searches "the record", the log of the leases' connections that the host keeps for `traffic.record_days`.

use std::collections::BTreeMap;
use std::net::SocketAddrV4;

use alloy::primitives::Address;
use anyhow::{Result, bail};
use iono_primitives::{LeaseId, ProviderId, WalletId};
use iono_runtime::Runtime;
use iono_runtime::traffic::{ConnectionQuery, RecordedConnection};
use iono_time::Timestamp;
use serde::Serialize;

use super::{output, sources};
use crate::config::Config;
use crate::market::host_id::HostId;
use crate::market::lease::Lease;
use crate::utc;

/// A lease that fits, with its connection that is nearest to the time.
#[derive(Debug, Serialize)]
struct Suspect {
    lease: LeaseId,
    /// The escrow account and its owner; `None` if they cannot be read.
    wallet: Option<WalletId>,
    owner: Option<Address>,
    /// The time of the connection.
    at: Timestamp,
    /// Whether the connection opened then. Otherwise it had opened before.
    opened: bool,
    protocol: String,
    source: SocketAddrV4,
    destination: SocketAddrV4,
}

/// Searches the record and prints the leases that fit, the most likely first.
///
/// # Errors
/// When none fits, or the record cannot be read.
pub async fn run(config: &Config, runtime: &dyn Runtime, query: &ConnectionQuery, json: bool) -> Result<()> {
    let findings = runtime.find_connections(query).await?;
    for why in &findings.unsearched {
        output::message(&format!("warning: a record was not searched, since {why}"));
    }
    if findings.connections.is_empty() {
        bail!(why_none(query, findings.recorded_since));
    }
    // The chain has the tenant too, if the store cannot be read.
    let stored = stored_leases(config).await.unwrap_or_default();
    let mut suspects = Vec::new();
    for connection in &findings.connections {
        let tenant =
            tenant_of(config, stored.get(&connection.lease), connection.lease).await.inspect_err(|error| {
                output::message(&format!(
                    "warning: the tenant of lease {} is unknown: {error:#}",
                    connection.lease
                ));
            });
        suspects.push(Suspect::new(connection, tenant.ok()));
    }
    if suspects.len() > 1 {
        output::message(
            "several leases fit, the nearest in time first; --port, --to and --within narrow it down",
        );
    }
    let to_text = |all: &Vec<Suspect>| all.iter().map(Suspect::to_text).collect::<Vec<_>>().join("\n\n");
    Ok(output::result(json, &suspects, to_text)?)
}

/// The escrow account of a lease, and its owner. An account can be given to anybody without consent, so the owner
/// that the daemon has stored at the lease's start comes first.
async fn tenant_of(config: &Config, stored: Option<&Lease>, lease: LeaseId) -> Result<(WalletId, Address)> {
    if let Some(Lease { facts: Some(facts), abuse, .. }) = stored
        && let Some(owner) = abuse.owner
    {
        return Ok((facts.wallet(), owner));
    }
    output::message(&format!(
        "note: the owner for lease {lease} is today's, and may not be the one who ordered it"
    ));
    let reader = sources::chain(config)?;
    let wallet = WalletId(reader.lease_words(lease).await?.wallet);
    Ok((wallet, reader.tenant_of(wallet).await?))
}

async fn stored_leases(config: &Config) -> Result<BTreeMap<LeaseId, Lease>> {
    let role = if config.gateway.is_some() { "light node" } else { "provider" };
    let store = iono_database::connect(&config.store_url(), role).await?;
    Ok(sources::leases(&store, HostId::provider(ProviderId(0))).await?.leases().clone())
}

fn why_none(query: &ConnectionQuery, recorded_since: Option<Timestamp>) -> String {
    let at = utc::format(query.at);
    match recorded_since {
        None => "no connection of a lease is recorded; see traffic.record_days, and the check `traffic` in /readyz"
            .to_owned(),
        Some(since) if query.at + query.within < since => format!(
            "the record begins at {}, after {at}; traffic.record_days and traffic.record_size say how much is kept",
            utc::format(since)
        ),
        Some(_) => format!(
            "no lease had such a connection within {} s of {at}; check the time zone, widen --within, or search by \
             --to alone if a router in front of this machine changes ports",
            query.within.as_secs()
        ),
    }
}

impl Suspect {
    fn new(connection: &RecordedConnection, tenant: Option<(WalletId, Address)>) -> Self {
        let (wallet, owner) = tenant.unzip();
        let protocol = match connection.flow.protocol {
            1 => "icmp".to_owned(),
            6 => "tcp".to_owned(),
            17 => "udp".to_owned(),
            number => format!("protocol {number}"),
        };
        Self {
            lease: connection.lease,
            wallet,
            owner,
            at: connection.at,
            opened: connection.is_new,
            protocol,
            source: connection.flow.source,
            destination: connection.flow.destination,
        }
    }

    fn to_text(&self) -> String {
        let Self { lease, protocol, source, destination, .. } = self;
        let wallet = self.wallet.map_or_else(|| "unknown".to_owned(), |wallet| wallet.to_string());
        let owner = self.owner.map_or_else(|| "unknown".to_owned(), |owner| owner.to_string());
        let state = if self.opened { "opened" } else { "seen" };
        format!(
            "lease           {lease}\n\
             escrow account  {wallet}\n\
             owner           {owner}\n\
             connection      {protocol} from {source} to {destination}, {state} at {}",
            utc::format(self.at)
        )
    }
}
