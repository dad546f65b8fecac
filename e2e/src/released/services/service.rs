//! A saved service with one replica. Its controller was killed, as by a reboot of the tenant's computer.

use std::fs;

use anyhow::{Context as _, Result, ensure};

use super::USER;
use crate::cli::{number, text};
use crate::examples::HELLO_IMAGE;
use crate::released::SavedMarket;
use crate::released::documents::Documents;
use crate::services::TestService;
use crate::{Iono, http};

const NAME: &str = "site";

/// Starts the service, and returns the lease of its replica.
pub(super) async fn record(owner: &Iono) -> Result<u64> {
    let options =
        format!("--image {HELLO_IMAGE} --port 8080 --cpus 0.25 --memory 64m --disk 64m --daily-limit 3");
    let options: Vec<&str> = options.split(' ').collect();
    let service = TestService::up(owner, NAME, &options).await?;
    let replicas = service.until_serving(1, |_| true).await?;
    service.kill_controller().await?;
    // The log is no format, and names the folders of this machine.
    fs::write(owner.home().join("services").join(NAME).join("controller.log"), "")?;
    Ok(replicas.first().context("no replica")?.lease)
}

/// Starts a controller, which has to take over the saved replica, and ends the service.
pub(super) async fn replay(market: &SavedMarket, lease: u64, documents: &mut Documents) -> Result<()> {
    let owner = market.user(USER)?;
    let started = documents.run_with(&owner, "service up", &[NAME]).await?;
    let (code, body) = http::curl(&text(&started, "/url")?).await?;
    ensure!(code == 200, "the gateway answers {code}: {body}");

    let status = documents.run_with(&owner, "service status", &[NAME]).await?;
    ensure!(number(&status, "/replicas/0/lease")? == lease, "the replica was lease {lease}: {status}");
    documents.run_with(&owner, "service ls", &[]).await?;
    documents.run_with(&owner, "service down", &[NAME]).await?;
    Ok(())
}
