//! A saved function with one node. It is a container, since the code of WebAssembly would be lost with the lease's
//! containers, while an image can be built again.

use std::fs;
use std::path::Path;

use anyhow::{Result, ensure};
use iono_testkit::eventually;

use super::USER;
use crate::cli::text;
use crate::engine::Engine;
use crate::functions::IMAGE;
use crate::market::TEST_TIMEOUT;
use crate::network::path;
use crate::released::SavedMarket;
use crate::released::documents::Documents;
use crate::{Iono, stub_image};

/// The name of the function and of its folder.
const NAME: &str = "echo";

/// Builds the image that the function's definition names.
pub(super) async fn build_image() -> Result<()> {
    stub_image::build_program(Engine::Docker, "function", IMAGE).await
}

/// Deploys the function, and calls it once, so that its node stores what the budget owes.
pub(super) async fn record(dir: &Path, owner: &Iono) -> Result<()> {
    build_image().await?;
    let folder = dir.join(NAME);
    fs::create_dir(&folder)?;
    let settings = format!("name: {NAME}\nimage: {IMAGE}\nunpinned: true\nnodes: 1\ncpu: 0.5\nmemory: 32\n");
    fs::write(folder.join("function.yaml"), settings)?;
    owner.json(&["fn", "deploy", "--dir", path(&folder)?, "--budget", "10"]).await?;
    let result = owner.json(&["fn", "call", NAME, "echo Ada"]).await?;
    ensure!(text(&result, "/text")? == "Ada", "{result}");
    Ok(())
}

/// Calls the function, maintains it, and closes it.
pub(super) async fn replay(market: &SavedMarket, documents: &mut Documents) -> Result<()> {
    let owner = market.user(USER)?;
    let call = || async { owner.json(&["fn", "call", NAME, "echo ready"]).await.ok() };
    eventually("the function's node to be ready", TEST_TIMEOUT, call).await?;
    let result = documents.run_with(&owner, "fn call", &[NAME, "echo Grace"]).await?;
    ensure!(text(&result, "/text")? == "Grace", "{result}");

    let folder = market.dir().join(NAME);
    documents.run_with(&owner, "fn show", &[]).await?;
    documents.run_with(&owner, "fn show", &[NAME]).await?;
    documents.run_with(&owner, "fn cost", &["--dir", path(&folder)?]).await?;
    documents.run_with(&owner, "fn budget", &[NAME, "1"]).await?;
    documents.run_with(&owner, "fn deploy", &["--dir", path(&folder)?]).await?;
    documents.run_with(&owner, "fn repair", &[NAME]).await?;
    documents.run_with(&owner, "fn close", &[NAME]).await?;
    Ok(())
}
