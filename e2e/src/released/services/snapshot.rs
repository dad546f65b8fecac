//! A saved snapshot of a volume. Its lease has ended, so only the vault has the data.

use std::fs;
use std::path::Path;

use anyhow::{Result, ensure};

use super::USER;
use crate::cli::{number, text};
use crate::examples::HELLO_IMAGE;
use crate::network::path;
use crate::released::SavedMarket;
use crate::released::documents::Documents;
use crate::{Iono, workload};

const MANIFEST_FILE: &str = "notes.yaml";
const NOTE: &str = "written by the release";

/// Takes a snapshot of a lease's volume, closes the lease, and returns the snapshot's name.
pub(super) async fn record(dir: &Path, owner: &Iono) -> Result<String> {
    let manifest = dir.join(MANIFEST_FILE);
    let compose = format!(
        "name: notes
services:
  web:
    image: '{HELLO_IMAGE}'
    ports: [8080]
    cpus: 0.1
    mem_limit: 64m
    storage_opt: {{size: 64m}}
    volumes: ['data:/data']
volumes: {{data: {{x-size: 16m}}}}
"
    );
    fs::write(&manifest, compose)?;
    owner.json(&["deploy", path(&manifest)?]).await?;
    let hook = format!("echo {NOTE} > /data/note");
    let taken = owner.json(&["snapshot", "take", "notes", "--hook", &hook]).await?;
    owner.json(&["close", "notes"]).await?;
    Ok(format!("notes/{}", number(&taken, "/number")?))
}

/// Starts a new lease from the snapshot, which needs a matchmaker and the vault's daemons.
pub(super) async fn replay(market: &SavedMarket, snapshot: &str, documents: &mut Documents) -> Result<()> {
    let owner = market.user(USER)?;
    let listed = documents.run_with(&owner, "snapshot ls", &[]).await?;
    ensure!(text(&listed, "/0/series")? == "notes", "{listed}");

    let manifest = market.dir().join(MANIFEST_FILE);
    let deployed = owner.json(&["deploy", path(&manifest)?, "--from", snapshot]).await?;
    let lease = number(&deployed, "/lease")?.to_string();
    let note = workload::output(owner.command(&["shell", &lease, "--", "cat", "/data/note"])).await?;
    ensure!(note.trim() == NOTE, "the restored volume has {note:?}");
    owner.json(&["close", &lease]).await?;
    documents.run_with(&owner, "snapshot rm", &[snapshot]).await?;
    Ok(())
}
