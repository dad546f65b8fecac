//! Follows an order from the block in which it was placed until its workload answers.
//!
//! Orders are numbered as they are mined, so a re-org can give this order's number to a stranger's order. The manifest
//! has the tenant's secrets, and must not go to the provider of that other lease. So the number is checked before the
//! manifest is sent, and after a re-org the order is found again by the hash in its saved record.

use std::time::{Duration, Instant};

use alloy::primitives::B256;
use iono_bindings::{LeaseWords, OrderWords};
use iono_error::{Error, ErrorKind, Result};
use iono_primitives::Region;
use iono_reader::amount::{Amount, HourlyRate};
use iono_reader::chain::Chain;
use iono_transactor::tx::StepReceipt;
use schemars::JsonSchema;
use serde::Serialize;

use super::bookings::Booking;
use super::checkpoint;
use crate::client::Client;
use crate::event::{Event, OrderCost};
use crate::funds::holdings::lock_of;
use crate::image_fit::ImageNeeds;
use crate::lease::find_order::order_of;
use crate::lease::{PublicPort, terms};
use crate::remote::Permission;
use crate::spending_keys::RenewalPlan;
use crate::store::DeploymentRecord;

/// How long to wait until an order that a re-org removed is in a block again.
const REORG_TIMEOUT: Duration = Duration::from_secs(20);
/// How long to wait for a node whose logs are behind its state.
const LOG_TIMEOUT: Duration = Duration::from_secs(5);

/// Time of each step in seconds since the order was placed or resumed.
#[derive(Debug, Clone, Copy, Default, Serialize, JsonSchema)]
#[schemars(rename = "DeploymentSeconds")]
pub struct Seconds {
    /// Seconds until the order was in a block.
    pub order: f64,
    /// Seconds until the lease existed.
    pub lease: f64,
    /// Seconds until the provider had confirmed.
    pub confirm: f64,
    /// Seconds until the provider had the manifest.
    pub manifest: f64,
    /// Seconds until every replica served and every URL answered.
    pub ready: f64,
    /// Seconds from sending the manifest to the first answer of the first URL; absent without URLs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub manifest_to_http: Option<f64>,
}

/// The blocks in which a deployment took its steps.
#[derive(Debug, Clone, Serialize, JsonSchema)]
#[schemars(rename = "DeploymentBlocks")]
pub struct Blocks {
    /// The block in which the order was placed.
    pub order: u64,
    /// The block in which the order was matched.
    pub lease: Option<u64>,
    /// The block in which the provider confirmed the lease.
    pub confirm: Option<u64>,
}

/// A lease whose workload is ready.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Deployed {
    /// The order's number.
    pub order: u64,
    /// The lease's number.
    pub lease: u64,
    /// The escrow wallet's number.
    pub wallet: u64,
    /// The provider's number.
    pub provider: u32,
    /// Address of the provider's lease API.
    pub endpoint: String,
    /// The provider's region.
    #[serde(skip)]
    pub region: Region,
    /// Symbol of the payment token.
    pub token: String,
    /// The price, before fees.
    pub rate_per_hour: HourlyRate,
    /// The time that is paid for.
    #[serde(skip)]
    pub duration_seconds: u32,
    /// What that time costs, with the payer's fee and the match fee.
    pub cost_at_end: Amount,
    /// End of the paid time in unix seconds.
    pub ends_at: u64,
    /// Salted hash of the manifest.
    #[schemars(with = "String")]
    pub manifest_hash: B256,
    /// Public URLs.
    pub urls: Vec<String>,
    /// Public ports.
    pub ports: Vec<PublicPort>,
    /// Leased addresses.
    pub ips: Vec<String>,
    /// The block of each step.
    pub blocks: Blocks,
    /// The transactions that were sent.
    pub transactions: Vec<StepReceipt>,
    /// The order's amounts; `None` when it was resumed.
    pub money: Option<OrderCost>,
    /// The time of each step.
    pub seconds: Seconds,
}

/// What the receipt of an order says.
#[derive(Debug, Clone, Copy)]
pub(super) struct Placement {
    /// The number of its block.
    pub(super) block: u64,
    /// The hash of that block.
    pub(super) hash: B256,
    /// The escrow wallet that pays.
    pub(super) wallet: u64,
}

/// An order that is in a block. Dropping it ends nothing: [`Client::resume`] continues with it.
#[must_use = "the provider gets the manifest only in `wait`"]
pub struct PendingOrder {
    pub(super) client: Client,
    /// The order's number; 0 until the order is placed.
    pub(super) id: u64,
    /// What the order's receipt says; unknown after a re-org, and when resuming.
    pub(super) placed_in: Option<Placement>,
    /// The block in which it was first seen; 0 when resuming.
    pub(crate) placed_block: u64,
    /// Set while an order is open whose provider a keeper has chosen.
    pub(crate) booking: Option<Booking>,
    pub(crate) record: DeploymentRecord,
    pub(super) seconds: Seconds,
    pub(crate) receipts: Vec<StepReceipt>,
    pub(crate) cost: Option<OrderCost>,
    /// Empty when an order is resumed: its lease may have data by now, and the image's tag may have moved.
    pub(super) images: ImageNeeds,
    /// Set until the lease is marked as renewing.
    pub(super) renewal_plan: Option<RenewalPlan>,
    started: Instant,
    pub(super) timeout: Duration,
}

impl PendingOrder {
    pub(super) fn new(client: &Client, record: DeploymentRecord, timeout: Duration) -> Self {
        Self {
            client: client.clone(),
            id: record.order.unwrap_or_default(),
            placed_in: None,
            placed_block: 0,
            booking: None,
            record,
            seconds: Seconds::default(),
            receipts: Vec::new(),
            cost: None,
            images: ImageNeeds::default(),
            renewal_plan: None,
            started: Instant::now(),
            timeout,
        }
    }

    /// The number of the order, and of its lease. A re-org can still change it.
    pub fn id(&self) -> u64 {
        self.id
    }

    /// Waits for the lease, sends the manifest, and waits until the workload answers. After a failure the lease may
    /// go on and be billed: [`Client::resume`] continues, [`Lease::close`](crate::Lease::close) ends it.
    pub async fn wait(mut self) -> Result<Deployed> {
        let result = Box::pin(self.run_steps()).await;
        if let Some(kind) = result.as_ref().err().map(|failure| failure.kind) {
            self.record_failure(kind).await?;
            self.client.lease(self.id).suggest_mark().await;
        }
        result
    }

    /// Leaves the saved record to be resumed only if that can help after this kind of failure, and warns of a lease that
    /// goes on.
    async fn record_failure(&mut self, kind: ErrorKind) -> Result<()> {
        // An ended order or lease cannot be resumed. An order that a re-org removed may still be mined.
        if kind == ErrorKind::NoMatch && self.client.has_ended(&self.record).await {
            self.client.store().remove_deployment(self.record.hash).await?;
        }
        // The provider has the manifest: an update can fix the workload, resuming cannot.
        if kind == ErrorKind::Workload {
            self.record.done = true;
            self.client.store().save_deployment(&self.record).await?;
        }
        if matches!(kind, ErrorKind::Provider | ErrorKind::Rpc) {
            self.client.emit(Event::LeaseContinues { lease: self.id });
        }
        Ok(())
    }

    async fn run_steps(&mut self) -> Result<Deployed> {
        let client = self.client.clone();
        let (tokens, (order_words, words)) = tokio::try_join!(client.tokens(), self.wait_for_lease())?;
        // From now on the provider's offer shows that the room is taken.
        self.booking = None;
        let order = self.id;
        let order_block = self.order_block().await?;
        let remote = client.lease(order).connect_with(words, Permission::Write).await?;
        let manifest = self.record.salted()?;
        // The blocks are only reported, so the workload does not wait for their logs.
        let (endpoints, blocks) = tokio::join!(
            self.start(&remote, &manifest),
            terms::lease_blocks(client.chain(), order, &order_words, &words)
        );
        let endpoints = endpoints?;
        let blocks = blocks.unwrap_or_default();
        self.record.done = true;
        self.client.store().save_deployment(&self.record).await?;

        let token = tokens.by_id(words.token)?;
        let rent = lock_of(words.rate(), words.duration.into(), words.decimals, words.payer_fee);
        Ok(Deployed {
            order,
            lease: order,
            wallet: words.wallet,
            provider: words.provider,
            region: remote.provider.region(),
            endpoint: remote.provider.record.endpoint,
            token: token.symbol.clone(),
            rate_per_hour: token.hourly(words.rate()),
            duration_seconds: words.duration,
            cost_at_end: token.amount(rent + order_words.paid_match_fee()),
            ends_at: words.end,
            manifest_hash: self.record.hash,
            urls: endpoints.urls,
            ports: endpoints.ports,
            ips: endpoints.ips,
            blocks: Blocks { order: order_block, lease: blocks.created_in, confirm: blocks.confirmed_in },
            transactions: std::mem::take(&mut self.receipts),
            money: self.cost.take(),
            seconds: self.seconds,
        })
    }

    /// Waits for the confirmed lease. Starts again when a re-org removes the order or gives its number to another
    /// one.
    async fn wait_for_lease(&mut self) -> Result<(OrderWords, LeaseWords)> {
        loop {
            let order = self.id;
            match self.follow_order(order).await {
                Ok((terms, lease)) if self.has_kept_its_number(&lease).await? => {
                    return Ok((terms, lease));
                }
                // What has ended may be another order with this number.
                Err(failure) if failure.kind == ErrorKind::NoMatch => {
                    let present_number = order_of(self.client.chain(), &self.record).await;
                    if present_number.is_err() || present_number == Ok(Some(order)) {
                        return Err(failure);
                    }
                }
                Err(failure) if failure.kind != ErrorKind::NotFound => return Err(failure),
                // The order is still this one, so a read was late, or only its match was taken back.
                Err(_) if self.find_order().await? == Some(order) => {
                    self.check_deadline("the lease")?;
                    continue;
                }
                // The order is gone, or this number belongs to another one: there was a re-org.
                _ => {}
            }
            self.client.emit(Event::Reorganised { order });
            self.placed_in = None;
            self.id = self.find_after_reorg().await?;
            self.record.order = Some(self.id);
            self.client.store().save_deployment(&self.record).await?;
        }
    }

    /// Whether the order still has its number, so that the manifest's secrets go to no stranger's provider. That takes one
    /// round trip while the chain has the block of the receipt.
    async fn has_kept_its_number(&mut self, lease: &LeaseWords) -> Result<bool> {
        if let Some(placement) = self.placed_in {
            // A late node can still have that block while another one shows a stranger's lease under this number.
            if lease.wallet != placement.wallet {
                return Ok(false);
            }
            let (is_on_chain, caught_up) =
                tokio::join!(has_block(self.client.chain(), placement), self.catch_up());
            caught_up?;
            if is_on_chain {
                return Ok(true);
            }
            self.placed_in = None;
        }
        self.catch_up().await?;
        Ok(self.find_order().await? == Some(self.id))
    }

    async fn order_block(&self) -> Result<u64> {
        if let Some(placement) = self.placed_in {
            return Ok(placement.block);
        }
        let terms = terms::load(self.client.chain(), self.id).await?;
        Ok(terms::log_position(&terms.order_log).0)
    }

    /// The order's present number; `None` if it is in no block.
    async fn find_order(&self) -> Result<Option<u64>> {
        let until = Instant::now() + LOG_TIMEOUT;
        loop {
            match order_of(self.client.chain(), &self.record).await {
                Err(failure) if failure.kind == ErrorKind::Rpc && Instant::now() < until => {
                    tokio::time::sleep(LOG_TIMEOUT / 10).await;
                }
                found => return found,
            }
        }
    }

    /// Waits until an order that a re-org removed is in another block, which normally happens.
    async fn find_after_reorg(&self) -> Result<u64> {
        let until = Instant::now() + REORG_TIMEOUT;
        while Instant::now() < until {
            if let Some(order) = self.find_order().await? {
                return Ok(order);
            }
            tokio::time::sleep(REORG_TIMEOUT / 20).await;
        }
        Err(Error::new(
            ErrorKind::NoMatch,
            "a re-organisation of the chain took the order away; nothing is paid unless it is mined again",
        )
        .hint("try `iono deploy --resume` first, so that you do not pay for two leases; if it finds no order, deploy again"))
    }

    pub(super) fn elapsed_seconds(&self) -> f64 {
        self.started.elapsed().as_secs_f64()
    }

    /// Fails after the deployment's deadline; the deployment can be resumed.
    pub(super) fn check_deadline(&self, waiting_for: &str) -> Result<()> {
        if self.started.elapsed() < self.timeout {
            return Ok(());
        }
        Err(Error::new(ErrorKind::Timeout, format!("gave up waiting for {waiting_for}"))
            .hint("`iono deploy --resume` continues; --timeout waits longer"))
    }
}

/// Whether the chain still has the block of a placement; false if the RPC does not tell.
async fn has_block(chain: &Chain, Placement { block, hash, .. }: Placement) -> bool {
    checkpoint::block(chain, block.into()).await == Ok(Some((block, hash)))
}
