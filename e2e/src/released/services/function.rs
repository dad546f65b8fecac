//! A saved function with one node. It is a container, since the code of WebAssembly would be lost with the lease's
//! containers, while an image can be built again.

use std::fs;
use std::path::Path;

use alloy::primitives::U256;
use alloy::primitives::aliases::U96;
use alloy::providers::ext::AnvilApi as _;
use alloy::sol_types::SolCall as _;
use anyhow::{Context as _, Result, ensure};
use iono_bindings::{FunctionTerms, IFunctionBook};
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
    // The limit for work is kept also where the contract has no field for it.
    let limited = owner.json(&["fn", "budget", NAME, "0", "--max-price", "0.002"]).await?;
    ensure!(text(&limited, "/call_limit")? == "0.002", "{limited}");
    owner.json(&["fn", "call", NAME, "echo limited"]).await?;
    documents.run_with(&owner, "fn deploy", &["--dir", path(&folder)?]).await?;
    documents.run_with(&owner, "fn repair", &[NAME]).await?;
    // The contracts that have spending keys refuse to publish such a version.
    if market.book.spending_keys().is_none() {
        refuses_hidden_share(market, &owner).await?;
    }
    documents.run_with(&owner, "fn close", &[NAME]).await?;
    Ok(())
}

/// The contract of 0.3.0 leaves a share without validators out of the highest price, so only the caller can refuse it.
async fn refuses_hidden_share(market: &SavedMarket, caller: &Iono) -> Result<()> {
    let chain = market.anvil.provider();
    let book = IFunctionBook::new(market.book.function_book.context("no FunctionBook")?, chain);
    let mut events = iono_testkit::events::all::<IFunctionBook::Published>(chain, *book.address()).await?;
    let published = events.pop().context("no version")?.event;
    let owner = book.functionOf(published.id).call().await?.owner;
    let honest = book.versionOf(published.version).call().await?;
    let node = &honest.nodes[0];
    let terms = FunctionTerms {
        validators: 0,
        validationShare: U96::from(100_000_000_000_u64),
        joinFee: U96::ZERO,
        ..honest.terms
    };
    let publish = IFunctionBook::publishCall {
        id: published.id,
        terms,
        leases: vec![node.lease],
        definition: published.definition,
    };
    chain.anvil_auto_impersonate_account(true).await?;
    market.anvil.send_unsigned(owner, *book.address(), publish.abi_encode()).await?;
    let version = book.functionOf(published.id).call().await?.latest;
    let join = IFunctionBook::joinCall { version, node: U256::ZERO };
    // This fails if the provider's daemon has joined first.
    let joined = market.anvil.send_unsigned(node.key, *book.address(), join.abi_encode()).await;
    let has_started =
        || async { (book.functionOf(published.id).call().await.ok()?.current == version).then_some(()) };
    eventually("the version's start", TEST_TIMEOUT, has_started)
        .await
        .with_context(|| format!("{joined:?}"))?;

    let (_, message) = caller.expect_failure(&["fn", "call", NAME, "echo dear"]).await?;
    ensure!(message.contains("does not accept the present prices"), "{message}");
    Ok(())
}
