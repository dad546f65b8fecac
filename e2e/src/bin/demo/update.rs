//! A longer lease: it is extended, updated under load, settled, rated and closed.

use std::time::Duration;

use alloy::primitives::U256;
use anyhow::{Result, ensure};
use iono_bindings::ILeaseBook;
use iono_e2e::cli::{number, replicas_ready};
use iono_e2e::load_generator::LoadGenerator;
use iono_testkit::events;

use crate::figures::UpdateFigures;
use crate::rent::first_url;
use crate::story::{AN_HOUR, Story};

impl Story {
    pub(crate) async fn update(&mut self) -> Result<UpdateFigures> {
        let deployed = self.deploy(&[]).await?;
        let lease = number(&deployed, "/lease")?;
        self.extend(lease).await?;
        let figures = self.scale(lease, &first_url(&deployed)?).await?;
        self.settle_and_close(lease).await?;
        Ok(figures)
    }

    async fn extend(&mut self, lease: u64) -> Result<()> {
        self.tenant.json(&["extend", &lease.to_string(), "4h"]).await?;
        let (chain, book) = (self.network.anvil.provider(), self.network.book.lease_book);
        let of_lease = |event: &ILeaseBook::LeaseExtended| event.lease == U256::from(lease);
        let extended = events::last(chain, book, of_lease).await?;
        self.timeline.step("tenant", "extend by four hours", Some((extended.block, extended.gas)), "");
        Ok(())
    }

    /// Updates to two replicas while requests keep coming.
    async fn scale(&mut self, lease: u64, url: &str) -> Result<UpdateFigures> {
        let two = self.network.dir().join("hello-2.yaml");
        let one = std::fs::read_to_string(self.hello())?;
        ensure!(one.contains("count: 1"), "examples/hello.yaml has no `count: 1`");
        std::fs::write(&two, one.replace("count: 1", "count: 2"))?;
        let load = LoadGenerator::start(url)?;
        tokio::time::sleep(Duration::from_millis(500)).await;
        let (two, lease_arg) = (two.display().to_string(), lease.to_string());
        self.tenant.json(&["update", &lease_arg, &two]).await?;
        // Requests go on until both replicas serve and nothing else of the lease runs.
        let (engine, owner) = (self.network.engine, &self.providers[0].label);
        let settled = || async {
            let status = self.tenant.json(&["status", &lease_arg]).await.ok()?;
            let containers = engine.containers(owner, lease).await.ok()?;
            (replicas_ready(&status) == 2 && containers.len() == 2).then_some(())
        };
        iono_testkit::eventually("two replicas", Duration::from_secs(180), settled).await?;
        tokio::time::sleep(Duration::from_secs(1)).await;
        let (requests, failures) = load.stop().await;
        let failed = u64::try_from(failures.len())?;

        let (chain, book) = (self.network.anvil.provider(), self.network.book.lease_book);
        let of_lease = |event: &ILeaseBook::LeaseUpdated| event.lease == U256::from(lease);
        let updated = events::last(chain, book, of_lease).await?;
        let first = failures.first().map(|first| format!(", the first: {first}")).unwrap_or_default();
        let note = format!("{requests} requests meanwhile, {failed} failed{first}");
        self.timeline.step("tenant", "update to two replicas", Some((updated.block, updated.gas)), &note);
        Ok(UpdateFigures { requests_during_update: requests, failed_requests_during_update: failed })
    }

    /// Two hours later the holdback has passed for the first of them: the provider is paid, and the lease can be rated.
    async fn settle_and_close(&mut self, lease: u64) -> Result<()> {
        let lease_arg = lease.to_string();
        self.network.anvil.advance(2 * AN_HOUR).await?;
        self.timeline.step("chain", "let two hours pass", None, "");
        self.providers[0].json(&["cash-out"]).await?;
        let out = self.cashed_out(self.providers[0].id).await?;
        self.timeline.step("fair", "settle and cash out", Some(out), "");
        self.tenant.json(&["rate", &lease_arg, "5"]).await?;
        self.timeline.step("tenant", "rate with five stars", None, "");
        self.tenant.json(&["close", &lease_arg]).await?;
        let closed = self.closed(lease).await?;
        self.timeline.step("tenant", "close", Some(closed), "unused money is back in escrow");
        self.until_removed(lease).await
    }
}
