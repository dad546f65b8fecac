//! A lease that a light node serves, from the light node's start to the lease's end.

use std::time::Duration;

use alloy::eips::BlockId;
use alloy::primitives::U256;
use alloy::providers::Provider as _;
use anyhow::{Context, Result, ensure};
use iono_bindings::{ILeaseBook, IPaymentTokens, TermsWord};
use iono_primitives::{LeaseId, LeaseState};
use iono_testkit::{events, eventually};

use super::LightNode;
use crate::cli::{field, number, text};
use crate::quorum::StepReporter;
use crate::{Iono, Network, TestProvider, examples, http};

/// Longest time that one step may take.
const TEST_TIMEOUT: Duration = Duration::from_secs(90);
/// Share of a lease's payment that the light node gets, in percent.
const LEASE_SHARE_PERCENT: &str = "80";
/// SPON that the owner of a light node delegates to the provider.
const MIN_DELEGATION_SPON: &str = "10";
/// Blocks in which the light node's order takes bids. A light node has a quarter of that time to answer its gateway.
/// With the usual five blocks that is one second, which a machine that also compiles can miss.
const BID_BLOCKS: u8 = 20;

/// A lease that a light node serves.
pub struct LightNodeLease {
    /// The light node that serves it.
    pub node: LightNode,
    /// Id of the lease.
    pub lease: u64,
    /// Its URL at the gateway.
    pub url: String,
    /// Status of the first request.
    pub http_status: u16,
    nonce: String,
}

impl LightNode {
    /// Starts a machine, joins it to the subnet of `gateway`, and runs its light node.
    ///
    /// # Errors
    /// When a step fails.
    pub async fn joined(network: &Network, gateway: &TestProvider, tunnel: u16) -> Result<(Self, u32)> {
        let mut node = Self::start(network).await?;
        // `fizz pin` needs a configuration, but the light node's id is known only after its registration with the
        // pin.
        node.configure(network, tunnel, gateway.id, 1)?;
        let fizz = join_subnet(network, gateway, &node.pin().await?).await?;
        node.configure(network, tunnel, gateway.id, fizz)?;
        node.run().await?;
        Ok((node, fizz))
    }
}

impl LightNodeLease {
    /// Starts a light node behind its router, joins it to the subnet of `gateway`, and deploys
    /// `examples/hello.yaml` on it.
    ///
    /// # Errors
    /// When the lease is not served, or the light node can be reached from outside its router.
    pub async fn start(
        network: &Network,
        gateway: &TestProvider,
        tunnel: u16,
        tenant: &Iono,
        report: &mut StepReporter<'_>,
    ) -> Result<Self> {
        let (node, fizz) = LightNode::joined(network, gateway, tunnel).await?;
        let dir = node.dir.display().to_string();
        report("light", "start an engine behind a router that lets nothing in", None, &dir);
        let note = format!(
            "light node {fizz}: {LEASE_SHARE_PERCENT} % of a lease, {MIN_DELEGATION_SPON} SPON delegated"
        );
        report("light", "register with the subnet", None, &note);
        ensure!(node.is_ready_from_inside().await, "its own network does not reach the light node");
        ensure!(!node.is_ready_from_outside().await?, "the router lets visitors in");
        report("anyone", "try its port directly", None, "its own network reaches it, nobody else does");

        let nonce = format!("light-{fizz}");
        let changes = [("hello-ionosphere", nonce.as_str()), ("mode: provider", "mode: fizz")];
        let manifest = examples::adapt(network.dir(), "hello", &nonce, &changes)?;
        let usual_bid_blocks = bid_blocks(network).await?;
        network.set_bid_blocks(BID_BLOCKS).await?;
        let deployed = tenant.json(&["deploy", &manifest, "--token", "1", "--duration", "8h"]).await;
        network.set_bid_blocks(usual_bid_blocks).await?;
        let deployed = deployed.with_context(|| node.logs())?;
        let (lease, url) = (number(&deployed, "/lease")?, text(&deployed, "/urls/0")?);
        let (http_status, body) = http::curl(&url).await?;
        ensure!(body.contains(&nonce), "no nonce {nonce} in {body:?}");
        let note = format!("{http_status} through the tunnel: {}", body.trim());
        report("anyone", &format!("curl {url}"), None, &note);
        Ok(Self { node, lease, url, http_status, nonce })
    }

    /// Waits until the URL answers.
    ///
    /// # Errors
    /// With the light node's log when it does not.
    pub async fn until_served(&self) -> Result<()> {
        let answers = || async { http::answers(&self.url, &self.nonce).await.then_some(()) };
        eventually("the same URL to answer", TEST_TIMEOUT, answers).await.with_context(|| self.node.logs())
    }

    /// Waits until the lease has this state on chain.
    ///
    /// # Errors
    /// With the light node's log when it does not reach the state in time.
    pub async fn until_state(&self, network: &Network, state: LeaseState) -> Result<()> {
        let reached = || async {
            (network.lease(LeaseId(self.lease)).await.ok()?.lease_state() == Some(state)).then_some(())
        };
        let reached = eventually(&format!("lease {} {state:?}", self.lease), TEST_TIMEOUT, reached).await;
        reached.with_context(|| self.node.logs())
    }

    /// The lease's price for the billed seconds between `pulled` and `plugged`: those before its last pause began,
    /// and those after it ended.
    ///
    /// # Errors
    /// When the chain cannot be read, or there was no pause.
    pub async fn billed_during(&self, network: &Network, (pulled, plugged): (u64, u64)) -> Result<u128> {
        let (chain, book) = (network.anvil.provider(), network.book.lease_book);
        let id = U256::from(self.lease);
        let paused = events::last::<ILeaseBook::LeasePaused>(chain, book, |event| event.lease == id).await?;
        let resumed =
            events::last::<ILeaseBook::LeaseResumed>(chain, book, |event| event.lease == id).await?;
        let since: u64 = paused.event.since.saturating_to();
        let until = since + resumed.event.unbilledSeconds.saturating_to::<u64>();
        let seconds = since.clamp(pulled, plugged) - pulled + (plugged - until.clamp(pulled, plugged));
        let words = network.lease(LeaseId(self.lease)).await?;
        Ok(words.rate().gross(seconds, words.decimals).saturating_to())
    }

    /// Closes the lease, waits until nothing of it is left, and stops the light node.
    ///
    /// # Errors
    /// When something is left, or a daemon does not stop.
    pub async fn close(self, tenant: &Iono) -> Result<()> {
        tenant.json(&["close", &self.lease.to_string()]).await?;
        let node = &self.node;
        let empty = || async { node.docker(&["ps", "-q"]).await.ok()?.is_empty().then_some(()) };
        eventually("an empty engine", TEST_TIMEOUT, empty).await.with_context(|| node.logs())?;
        self.node.stop().await
    }
}

/// Creates the subnet, delegates stake and registers a light node with this pin, all with `iono`; gives the light
/// node's id.
///
/// # Errors
/// With the command's output when one fails.
pub async fn join_subnet(network: &Network, gateway: &TestProvider, pin: &str) -> Result<u32> {
    let provider = gateway.id.to_string();
    let owner = network.user("subnet-owner", Some(&gateway.owner_key)).await?;
    owner
        .json(&[
            "subnet",
            "found",
            &provider,
            "--share",
            LEASE_SHARE_PERCENT,
            "--min-delegation",
            MIN_DELEGATION_SPON,
        ])
        .await?;
    let lender = network.user("lender", None).await?;
    lender.json(&["faucet", "--amount", "100", "--token", "SPON"]).await?;
    lender.json(&["stake", "delegate", &provider, MIN_DELEGATION_SPON]).await?;
    let offer =
        ["--cpu", "1", "--memory", "1Gi", "--storage", "10Gi", "--core", "0.02", "--memory-gib", "0.004"];
    let register = [&["fizz", "register", provider.as_str(), "--pin", pin][..], &offer].concat();
    let registered = lender.json(&register).await?;
    let fizz = u32::try_from(number(&registered, "/fizz")?)?;
    owner.json(&["fizz", "accept", &fizz.to_string()]).await?;
    let status = lender.json(&["fizz", "status", &fizz.to_string()]).await?;
    ensure!(field(&status, "/active")? == true, "bids may not name the light node: {status}");
    Ok(fizz)
}

/// Waits for the next block, and gives its timestamp.
pub(super) async fn next_block_time(network: &Network) -> Result<u64> {
    let last = chain_time(network).await?;
    let next = || async { chain_time(network).await.ok().filter(|time| *time > last) };
    eventually("the next block", TEST_TIMEOUT, next).await
}

/// Timestamp of the latest block.
pub(super) async fn chain_time(network: &Network) -> Result<u64> {
    let block = network.anvil.provider().get_block(BlockId::latest()).await?;
    Ok(block.context("no block")?.header.timestamp)
}

/// For how many blocks new orders take bids.
async fn bid_blocks(network: &Network) -> Result<u8> {
    let tokens = IPaymentTokens::new(network.book.payment_tokens, network.anvil.provider());
    Ok(TermsWord::read([tokens.termsWord().call().await?]).bid_blocks)
}
