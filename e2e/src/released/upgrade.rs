//! Continues a saved market with the present programs: its leases run again, all queries work, a new order is
//! served, and all leases are closed and accounted for. The result is the interface that was observed meanwhile.

use std::path::Path;

use alloy::primitives::U256;
use anyhow::{Context, Result, ensure};
use iono_bindings::ILeaseBook;
use iono_testkit::{balances, eventually};
use serde_json::Value;

use super::documents::Documents;
use super::requests::{self, probe};
use super::{Interface, SavedMarket, saved_market::LEASES};
use crate::cli::{number, text};
use crate::market::TEST_TIMEOUT;
use crate::{Iono, examples, http};

/// The interface that was observed during the test.
pub struct ObservedInterface {
    /// Fields of `--json` documents.
    pub documents: Interface,
    /// Requests that the daemons' servers support.
    pub requests: Interface,
}

/// Runs the test on the market in an archive.
///
/// # Errors
/// With the daemons' logs when a step fails.
pub async fn run(archive: &Path) -> Result<ObservedInterface> {
    let mut market = SavedMarket::restore(archive).await?;
    market.announce_provider().await?;
    market.start_daemons(&market.daemons()).await?;
    let observed = continue_market(&market).await;
    observed.with_context(|| market.logs())
}

async fn continue_market(market: &SavedMarket) -> Result<ObservedInterface> {
    let tenant = market.user("tenant")?;
    let mut documents = Documents::default();
    let [(provider_lease, provider_nonce), (light_node_lease, light_node_nonce)] = LEASES;
    // The provider finds its sealed manifest in the engine. The light node's was not saved, so the tenant sends it
    // again.
    until_served(&tenant, provider_lease, provider_nonce).await?;
    let sent = || async { tenant.json(&["send-manifest", &light_node_lease.to_string()]).await.ok() };
    let sent = eventually("the light node to take its manifest again", TEST_TIMEOUT, sent).await?;
    documents.add("iono send-manifest", "", &sent);
    until_served(&tenant, light_node_lease, light_node_nonce).await?;

    let (queried, requests) =
        tokio::join!(run_queries(market, &tenant, &mut documents), probe_servers(market));
    queried?;
    if market.book.era_manager.is_some() {
        continue_eras(market, &mut documents).await?;
    }
    let hello = examples::adapt(market.dir(), "hello", "new", &[("hello-ionosphere", "new")])?;
    documents.run(&tenant, &["manifest", "check", &hello]).await?;
    documents.run(&tenant, &["quote", &hello, "--token", "1"]).await?;
    let deployed = documents.run(&tenant, &["deploy", &hello, "--token", "1"]).await?;
    let new_lease = number(&deployed, "/lease")?;
    ensure!(http::answers(&text(&deployed, "/urls/0")?, "nonce new").await, "{deployed}");
    documents.run(&tenant, &["update", &new_lease.to_string(), &hello]).await?;
    documents.run(&tenant, &["extend", &new_lease.to_string(), "1h"]).await?;
    if !has_completion(market).await {
        let (_, refusal) = tenant.expect_failure(&["run", "-d", examples::HELLO_IMAGE, "--", "true"]).await?;
        ensure!(refusal.contains("bills a detached job"), "{refusal}");
    }
    for lease in [provider_lease, light_node_lease, new_lease] {
        documents.run(&tenant, &["close", &lease.to_string()]).await?;
    }
    documents.run(&tenant, &["withdraw", "all"]).await?;
    for balances in balances::all(market.anvil.provider(), &market.book).await? {
        ensure!(balances.unaccounted() == 0 && balances.wallets == 0, "{balances:?}");
    }
    Ok(ObservedInterface { documents: documents.interface, requests: requests? })
}

/// Whether a provider can close a lease whose workload has ended, which the contracts up to `6f3f8b0` do not allow.
async fn has_completion(market: &SavedMarket) -> bool {
    let leases = ILeaseBook::new(market.book.lease_book, market.anvil.provider());
    leases.isCompletionAllowed(U256::ZERO).call().await.is_ok()
}

/// Waits until a lease's first URL answers with its nonce.
async fn until_served(tenant: &Iono, lease: u64, nonce: &str) -> Result<()> {
    let wanted = format!("nonce {nonce}");
    let answers = || async {
        let status = tenant.json(&["status", &lease.to_string()]).await.ok()?;
        let url = status.pointer("/services/0/urls/0").and_then(Value::as_str)?;
        http::answers(url, &wanted).await.then_some(())
    };
    eventually(&format!("lease {lease} to answer again"), TEST_TIMEOUT, answers).await
}

/// Runs all queries, and commands whose effects do not matter here.
async fn run_queries(market: &SavedMarket, tenant: &Iono, documents: &mut Documents) -> Result<()> {
    for command in [
        "account",
        "wallets",
        "wallet list",
        "wallet show",
        "ps",
        "ps --all",
        "status 1",
        "events 1",
        "bids 1",
        "manifest get 1",
        "market",
        "provider list",
        "provider show 1",
        "provider proposals",
        "stake show",
        "fizz status 1",
        "subnet show 1",
        "subnet proposals 1",
        "operator list",
        "delegate add 0x70997970C51812dc3A010C7d01b50e0d17dc79C8",
        "delegate list",
        "shell 1 -- echo inside",
        "admin token list",
        "admin terms show",
        "admin policy list",
        "admin tier-stake",
        "admin auto-approval",
        "admin foundation show",
        "explain exit-codes",
        "explain 6",
        "restart 1",
        "deposit 1",
        "faucet",
        "deposit 1 --dry-run",
    ] {
        documents.run(tenant, &command.split(' ').collect::<Vec<_>>()).await?;
    }
    documents.run(tenant, &["logs", "1", "--tail", "5"]).await?;
    documents.run_failing(tenant, &["status", "99"]).await?;
    let lender = market.user("lender")?;
    documents.run(&lender, &["stake", "show"]).await?;
    documents.run(&lender, &["fizz", "list"]).await?;
    documents.run(&market.user("operator")?, &["operator", "status"]).await?;
    for (daemon, command) in [
        ("provider", "status"),
        ("provider", "leases --all"),
        ("provider", "bids"),
        ("provider", "earnings"),
        ("provider", "gateway"),
        ("provider", "hardware"),
        ("provider", "price"),
        ("provider", "check"),
        ("matchmaker", "status"),
        ("matchmaker", "check"),
        ("light", "pin"),
        ("light", "check"),
    ] {
        documents.run_daemon_command(market, daemon, &command.split(' ').collect::<Vec<_>>()).await?;
    }
    Ok(())
}

/// Queries Slark, rewards and votes, and claims the rewards that the release left.
async fn continue_eras(market: &SavedMarket, documents: &mut Documents) -> Result<()> {
    let owner = market.user("slark-owner")?;
    for command in [
        "slark tier",
        "slark list",
        "slark status",
        "slark status 1",
        "tier 1",
        "rewards eras",
        "gov list",
        "admin rules show",
        "admin emission show",
        "admin guardian show",
    ] {
        documents.run(&owner, &command.split(' ').collect::<Vec<_>>()).await?;
    }
    for command in ["status", "check"] {
        documents.run_daemon_command(market, "slark", &[command]).await?;
    }
    ensure!(!market.unclaimed().is_empty(), "the market was saved without rewards");
    for (name, spon) in market.unclaimed() {
        let user = market.user(name)?;
        documents.run(&user, &["rewards", "show"]).await?;
        let claimed = documents.run(&user, &["rewards", "claim"]).await?;
        ensure!(text(&claimed, "/paid")? == *spon, "{name} had {spon} SPON to claim: {claimed}");
    }
    Ok(())
}

async fn probe_servers(market: &SavedMarket) -> Result<Interface> {
    let mut interface = requests::lease_api()?;
    for daemon in market.daemons() {
        let url = format!("http://{}", market.setting(daemon, "telemetry", "listen")?);
        probe(SavedMarket::program(daemon)?, &url, &requests::HEALTH, &mut interface).await?;
    }
    let operator = format!("http://{}", market.setting("matchmaker", "operator", "listen")?);
    probe("matchmaker's operator", &operator, &requests::OPERATOR, &mut interface).await?;
    if market.daemons().contains(&"slark") {
        let operator = format!("http://{}", market.setting("slark", "operator", "listen")?);
        probe("slark's operator", &operator, &requests::SLARK, &mut interface).await?;
    }
    requests::probe_agent(&mut interface).await?;
    Ok(interface)
}
