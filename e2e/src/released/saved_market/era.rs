//! Adds a Slark node, a closed era and unclaimed rewards to a market that is being recorded.

use std::collections::BTreeMap;

use alloy::primitives::U256;
use anyhow::{Context, Result, ensure};
use iono_bindings::IEraManager::{self, EraClosed};
use iono_bindings::ILeaseBook;
use iono_challenge::{Outcome, SLOTS_PER_ERA};
use iono_testkit::slark_quorum::result;
use iono_testkit::{Daemon, Devnet, SlarkQuorum, binary, events, eventually};

use super::{LEASES, READY_TIMEOUT};
use crate::cli::text;
use crate::{Iono, Network};

/// Users who earn in the era, and the field of `iono rewards show` with what they can claim.
const EARNERS: [(&str, &str); 3] = [
    ("subnet-owner", "/pools/0/claimable"),
    ("lender", "/pools/0/claimable"),
    ("slark-owner", "/licenses/liquid"),
];

/// Lets an era pass in which the provider passes its challenge. The hourly reports are scripted; a real Slark node
/// closes the era. Returns the chain with the market's folder, and the SPON that each user can claim.
pub(super) async fn close_one(network: Network, provider: u32) -> Result<(Devnet, BTreeMap<String, String>)> {
    network.sell_licenses(1).await?;
    // The lowest trust tier earns nothing.
    let admin = network.user("admin", Some(&network.anvil.key(0))).await?;
    admin.json(&["admin", "provider", "tier", &provider.to_string(), "6"]).await?;
    let key = network.slark_node("slark").await?.key().await?;
    let net = network.devnet;
    let quorum = SlarkQuorum::begin(&net, vec![key]).await?;
    quorum.end_slot(&[result(provider, Outcome::Verified)]).await?;
    // The fees of settled leases earn the provider a bonus.
    let leases = LEASES.iter().map(|(lease, _nonce)| U256::from(*lease)).collect();
    net.send(&net.admin(), net.book.lease_book, ILeaseBook::settleManyCall { leases }).await?;
    for _ in 1..SLOTS_PER_ERA {
        quorum.end_slot(&[]).await?;
    }

    let config = net.dir().join("slark/slark.toml");
    let mut node = Daemon::launch(binary("slark")?).arg("--config").arg(config).arg("run").start()?;
    let (chain, manager) = (net.anvil.provider(), net.book.era_manager.context("the market has no eras")?);
    let applied = || async {
        events::all::<EraClosed>(chain, manager).await.ok()?.first()?;
        IEraManager::new(manager, chain).latest().call().await.ok()?.pending.is_zero().then_some(())
    };
    eventually("the closing of the era", READY_TIMEOUT, applied).await.with_context(|| node.logs())?;
    node.terminate(READY_TIMEOUT).await?;

    let mut unclaimed = BTreeMap::new();
    for (user, field) in EARNERS {
        let shown = Iono::new(net.dir().join(user))?.json(&["rewards", "show"]).await?;
        let spon = text(&shown, field)?;
        ensure!(spon != "0", "{user} earned nothing: {shown}");
        unclaimed.insert(user.to_owned(), spon);
    }
    Ok((net, unclaimed))
}
