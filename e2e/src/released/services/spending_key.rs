//! A saved spending key, with a lease that its signer has ordered from a computer of its own.

use std::fs;
use std::path::Path;

use anyhow::{Result, ensure};
use serde_json::Value;

use super::USER;
use crate::cli::{number, text};
use crate::released::SavedMarket;
use crate::released::documents::Documents;
use crate::{Iono, Network, hello};

const NAME: &str = "ci";
/// The home folder of the signer, which has no key of its own.
const SIGNER: &str = "signer";
/// The signer's copy of the line that `iono spending-key add` has written.
const SECRET_FILE: &str = "spending-key";

/// Makes the key, rents with it, and returns the lease.
pub(super) async fn record(network: &Network, owner: &Iono) -> Result<u64> {
    let key = owner.json(&["spending-key", "add", NAME, "--daily-limit", "5"]).await?;
    fs::copy(text(&key, "/secret_file")?, network.dir().join(SECRET_FILE))?;
    network.user_without_key(SIGNER, &network.rpc).await?;

    let manifest = hello::manifest(network.dir(), "of-signer", 1)?;
    let deployed = signer(network.dir())?.json(&["deploy", &manifest]).await?;
    number(&deployed, "/lease")
}

/// The signer extends and closes its lease with the saved secret. Then the owner revokes the key.
pub(super) async fn replay(market: &SavedMarket, lease: u64, documents: &mut Documents) -> Result<()> {
    let owner = market.user(USER)?;
    documents.run_with(&owner, "spending-key ls", &[]).await?;
    let key = documents.run_with(&owner, "spending-key show", &[NAME]).await?;
    ensure!(text(&key, "/daily_limit")? == "5", "{key}");

    let signer = signer(market.dir())?;
    signer.json(&["extend", &lease.to_string(), "1h"]).await?;
    // A released key has no record of rates, so the owner's extension goes by the winning bid.
    owner.json(&["extend", &lease.to_string(), "1h"]).await?;
    signer.json(&["close", &lease.to_string()]).await?;

    documents.run_with(&owner, "spending-key set", &[NAME, "--daily-limit", "4"]).await?;
    let revoked = documents.run_with(&owner, "spending-key revoke", &[NAME]).await?;
    ensure!(revoked["open"] == Value::Array(Vec::new()), "{revoked}");
    Ok(())
}

fn signer(dir: &Path) -> Result<Iono> {
    let secret = fs::read_to_string(dir.join(SECRET_FILE))?;
    Ok(Iono::new(dir.join(SIGNER))?.with_variable("IONO_SPENDING_KEY", secret.trim()))
}
