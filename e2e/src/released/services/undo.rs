//! The saved vault's undo time, a file that was removed within it, and a server's credential. Holders count the undo
//! time by the chain's clock, which a replay continues, so the file never expires in the record.

use std::fs;
use std::path::Path;

use anyhow::{Result, ensure};

use super::USER;
use crate::cli::number;
use crate::network::path;
use crate::released::SavedMarket;
use crate::released::documents::Documents;
use crate::{Iono, Network};

const UNDO_DAYS: u64 = 30;
/// The home folder of a computer that has only the credential.
const SERVER: &str = "server";
const CREDENTIAL_FILE: &str = "credential";
const REMOVED_OBJECT: &str = "backup/removed";
const REMOVED_CONTENT: &str = "kept for the undo time";

/// Sets the undo time, and has the server store and remove a file. Returns the last commit that has the file.
pub(super) async fn record(network: &Network, owner: &Iono) -> Result<u64> {
    let dir = network.dir();
    owner.json(&["storage", "init", "--undo-days", &UNDO_DAYS.to_string()]).await?;
    owner.json(&["storage", "credential", path(&dir.join(CREDENTIAL_FILE))?]).await?;
    network.user_without_key(SERVER, &network.rpc).await?;

    let server = server(dir)?;
    let file = dir.join("removed");
    fs::write(&file, REMOVED_CONTENT)?;
    server.json(&["storage", "put", path(&file)?, REMOVED_OBJECT]).await?;
    let newest = server.json(&["storage", "log", "--limit", "1"]).await?;
    let commit = number(&newest, "/0/commit")?;
    server.json(&["storage", "rm", REMOVED_OBJECT]).await?;
    fs::remove_file(file)?;
    Ok(commit)
}

/// Restores the removed file with the saved credential.
pub(super) async fn replay(market: &SavedMarket, commit: u64, documents: &mut Documents) -> Result<()> {
    let owner = market.user(USER)?;
    let status = documents.run_with(&owner, "storage status", &[]).await?;
    ensure!(number(&status, "/undo/days")? == UNDO_DAYS, "{status}");
    documents.run_with(&owner, "storage log", &[]).await?;

    let restored = market.dir().join("restored");
    let get = ["storage", "get", REMOVED_OBJECT, path(&restored)?, "--at", &commit.to_string()];
    server(market.dir())?.json(&get).await?;
    let content = fs::read_to_string(&restored)?;
    ensure!(content == REMOVED_CONTENT, "the restored file has {content:?}");
    Ok(())
}

fn server(dir: &Path) -> Result<Iono> {
    let credential = dir.join(CREDENTIAL_FILE);
    Ok(Iono::new(dir.join(SERVER))?.with_variable("IONO_VAULT_CREDENTIAL_FILE", path(&credential)?))
}
