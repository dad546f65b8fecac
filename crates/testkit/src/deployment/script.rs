//! Runs `contracts/script/Deploy.s.sol` on the output of `tools/contracts`.

use std::fs;
use std::process::Stdio;

use alloy::primitives::hex;
use anyhow::{Context as _, Result, ensure};
use iono_bindings::AddressBook;
use tokio::process::Command;

use crate::{Anvil, paths};

const SCRIPT: &str = "contracts/script/Deploy.s.sol";
/// Forge's index of compiled files.
const INDEX: &str = "solidity-files-cache.json";

/// Compiles the contracts if they have changed, and deploys them with parameters of `Parameters.sol`.
pub(crate) async fn run(anvil: &Anvil, parameters: &[(&str, String)]) -> Result<AddressBook> {
    let root = paths::repo_root()?;
    succeed(&mut Command::new(root.join("tools/contracts"))).await.context("tools/contracts failed")?;
    // Foundry's scripts may only write to `target/`.
    let scratch = root.join("target");
    fs::create_dir_all(&scratch)?;
    let scratch = tempfile::Builder::new().prefix("devnet-").tempdir_in(&scratch)?;
    // Forge rewrites its index in every run, and a parallel run that reads half of it compiles everything.
    fs::copy(root.join("cache/script").join(INDEX), scratch.path().join(INDEX))?;
    let addresses = scratch.path().join("addresses.json");
    let key = hex::encode(anvil.key(0).to_bytes());
    let mut forge = Command::new(paths::foundry("forge")?);
    forge
        .current_dir(&root)
        .args(["script", SCRIPT, "--broadcast", "--slow", "--offline"])
        .args(["--rpc-url", &anvil.url(), "--private-key", &key])
        .env("ADDRESS_BOOK", &addresses)
        .env("DEVNET", "true")
        .env("FOUNDRY_DISABLE_NIGHTLY_WARNING", "1")
        .env("FOUNDRY_CACHE_PATH", scratch.path())
        .env("FOUNDRY_BROADCAST", scratch.path().join("broadcast"))
        .envs(parameters.iter().map(|(name, value)| (name, value)));
    succeed(&mut forge).await.context("the deployment failed")?;
    Ok(AddressBook::load(&addresses)?)
}

/// Runs a command. If it fails, the error has its output.
async fn succeed(command: &mut Command) -> Result<()> {
    let output = command.stdin(Stdio::null()).kill_on_drop(true).output().await?;
    ensure!(output.status.success(), "{}", String::from_utf8_lossy(&[output.stdout, output.stderr].concat()));
    Ok(())
}
