//! A tenant who keeps a service with Postgres, whose controller takes snapshots into a vault.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use anyhow::{Context as _, Result, ensure};
use iono_e2e::http;
use iono_e2e::services::TestService;
use iono_testkit::{TEST_TIMEOUT, eventually};
use iono_time::{HOUR, unix_now};
use serde_json::Value;
use tempfile::TempDir;

use super::account::Account;
use super::parse_notes;
use crate::market::month::daemons::Stage;

/// The time between two snapshots, as in docs/guides/database-service.md.
pub(crate) const SNAPSHOT_SECONDS: u64 = 6 * HOUR;
/// A replica is extended when half of this is left, which has to be more than the clock's daily jump.
const LEASE_DURATION: &str = "3d";

pub(crate) struct Database {
    pub(crate) account: Account,
    pub(crate) service: TestService,
    _project: TempDir,
}

impl Database {
    pub(super) async fn start(stage: &Stage, indexer: &str) -> Result<Self> {
        let account = Account::with_ether(stage, "shopkeeper").await?;
        let project = crate::provider::compose::project().await;
        adapt(project.path())?;
        let options = format!(
            "{}/compose.yaml --health-path /cgi-bin/health --daily-limit 20 --max-rate 0.1 --duration {LEASE_DURATION} \
             --snapshot-every {SNAPSHOT_SECONDS}s --vault-indexer {indexer} --vault-deposit 10",
            project.path().display()
        );
        let service = TestService::up(&account.iono, "shop", &options.split(' ').collect::<Vec<_>>()).await?;
        Ok(Self { account, service, _project: project })
    }

    pub(super) async fn write(&self, note: u64) -> Result<()> {
        self.request(&format!("notes?{note}")).await.map(drop)
    }

    pub(super) async fn notes(&self) -> Result<BTreeSet<u64>> {
        parse_notes(&self.request("notes").await?)
    }

    async fn request(&self, script: &str) -> Result<String> {
        let (status, body) = http::get(&format!("{}/cgi-bin/{script}", self.service.url)).await?;
        ensure!(status == 200, "the service answers {status}: {body}");
        Ok(body)
    }

    /// The provider of the replica that serves.
    pub(crate) async fn provider(&self) -> Result<u32> {
        Ok(self.service.serving().await?.first().context("no replica serves")?.provider)
    }

    /// Waits until the controller has written its status again. This needs no chain.
    pub(crate) async fn until_status_is_fresh(&self) -> Result<()> {
        let file = self.account.iono.home().join("services/shop/status.json");
        let since = unix_now();
        let is_fresh = || async {
            let status: Value = serde_json::from_slice(&fs::read(&file).ok()?).ok()?;
            (status["written_at"].as_u64()? >= since).then_some(())
        };
        eventually("a new status of the controller", TEST_TIMEOUT, is_fresh).await
    }

    /// Waits for a snapshot from this unix time on. The jump of a day makes one due.
    pub(crate) async fn until_snapshot_since(&self, time: u64) -> Result<()> {
        let is_taken = || async {
            let taken_at = self.service.status().await.ok()?["snapshots"]["taken_at"].as_u64()?;
            (taken_at >= time).then_some(())
        };
        eventually("a snapshot", TEST_TIMEOUT, is_taken).await
    }
}

/// Makes the project small enough for the month's providers, and adds the page with the notes.
fn adapt(project: &Path) -> Result<()> {
    let file = project.join("compose.yaml");
    let smaller = fs::read_to_string(&file)?.replace("\"0.4\"", "\"0.2\"").replace("256m", "128m");
    fs::write(file, smaller)?;
    let page = project.join("cgi-bin/notes");
    fs::write(&page, include_str!("notes.sh"))?;
    Ok(fs::set_permissions(page, fs::Permissions::from_mode(0o755))?)
}
