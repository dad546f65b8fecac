//! Saves a market whose daemons have stopped.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::os::unix::fs::FileTypeExt as _;
use std::path::Path;

use alloy::eips::BlockNumberOrTag;
use alloy::providers::Provider as _;
use alloy::providers::ext::AnvilApi as _;
use anyhow::{Context, Result, ensure};
use flate2::{Compression, read::GzDecoder, write::GzEncoder};
use iono_bindings::AddressBook;
use iono_testkit::{Anvil, binary, docker, repo_root};
use serde_json::Value;

use super::{Metadata, clear, placeholders};
use crate::TestProvider;
use crate::network::path;
use crate::storage::files_in;

/// Where a provider or a light node keeps volumes and their records. Like containers, they are not saved.
const VOLUMES: [&str; 2] = ["data/engine/volumes", "data/volume-records"];

/// What is saved of a market.
pub(in crate::released) struct Contents<'a> {
    pub(in crate::released) anvil: &'a Anvil,
    pub(in crate::released) book: &'a AddressBook,
    /// It contains a folder for each user and daemon.
    pub(in crate::released) dir: &'a Path,
    /// The provider that has leases.
    pub(in crate::released) provider: &'a TestProvider,
    /// How many of them the engine must have for that provider.
    pub(in crate::released) sealed_manifests: usize,
    /// The id of its light node.
    pub(in crate::released) fizz: Option<u32>,
    /// SPON of a closed era that each user can claim.
    pub(in crate::released) unclaimed: BTreeMap<String, String>,
}

/// Writes the archive, and removes the market's objects from the engine.
pub(in crate::released) async fn save(contents: Contents<'_>, file: &Path) -> Result<()> {
    let Contents { anvil, book, dir, provider, sealed_manifests, fizz, unclaimed } = contents;
    let genesis = anvil.provider().get_block_by_number(BlockNumberOrTag::Earliest).await?;
    let metadata = Metadata {
        chain_id: book.chain_id,
        genesis: genesis.context("the chain has no first block")?.header.timestamp,
        provider: provider.id,
        fizz,
        volumes: manifest_volumes(&provider.label).await?,
        unclaimed,
    };
    clear(book, &metadata, dir);
    ensure!(metadata.volumes.len() == sealed_manifests, "the sealed manifests are {:?}", metadata.volumes);
    remove_volumes(dir)?;
    remove_sockets(dir)?;

    fs::write(dir.join("saved.json"), serde_json::to_vec_pretty(&metadata)?)?;
    fs::write(dir.join("chain.json"), serde_json::to_vec(&chain_state(anvil).await?)?)?;
    placeholders::insert(dir, anvil.port())?;
    require_no_local_path(dir)?;
    let mut archive = tar::Builder::new(GzEncoder::new(File::create(file)?, Compression::best()));
    archive.append_dir_all(".", dir)?;
    archive.into_inner()?.finish()?;
    Ok(())
}

fn remove_volumes(dir: &Path) -> Result<()> {
    for entry in fs::read_dir(dir)? {
        let daemon = entry?.path();
        for folder in VOLUMES.map(|folder| daemon.join(folder)) {
            if folder.exists() {
                fs::remove_dir_all(folder)?;
            }
        }
    }
    Ok(())
}

/// Daemons leave sockets behind, which an archive cannot hold.
fn remove_sockets(dir: &Path) -> Result<()> {
    for file in files_in(dir)? {
        if file.metadata()?.file_type().is_socket() {
            fs::remove_file(file)?;
        }
    }
    Ok(())
}

async fn chain_state(anvil: &Anvil) -> Result<Value> {
    let state = anvil.provider().anvil_dump_state().await?;
    let mut chain: Value = serde_json::from_reader(GzDecoder::new(state.as_ref()))?;
    // Only debuggers need the traces, which are two thirds of the state.
    for transaction in chain["transactions"].as_array_mut().context("no transactions")? {
        transaction["info"]["traces"] = Value::Array(Vec::new());
    }
    Ok(chain)
}

/// The engine volumes with an owner's sealed manifests, and their labels.
async fn manifest_volumes(owner: &str) -> Result<BTreeMap<String, BTreeMap<String, String>>> {
    let owner = format!("label={owner}");
    let kind = "label=network.ionosphere.kind=manifest";
    let names = docker::run(&["volume", "ls", "--quiet", "--filter", &owner, "--filter", kind]).await?;
    let mut volumes = BTreeMap::new();
    for name in names.lines() {
        let labels = docker::run(&["volume", "inspect", "--format", "{{json .Labels}}", name]).await?;
        volumes.insert(name.to_owned(), serde_json::from_str(&labels)?);
    }
    Ok(volumes)
}

/// A path of the recording machine leads nowhere on another one, and does not belong in the repository.
fn require_no_local_path(dir: &Path) -> Result<()> {
    let repository = repo_root()?;
    let program = binary("iono")?;
    let programs = program.parent().context("a program is in a folder")?;
    let local_paths = [path(dir)?, path(&repository)?, path(programs)?];
    let mut offending = Vec::new();
    for file in files_in(dir)? {
        let content = String::from_utf8_lossy(&fs::read(&file)?).into_owned();
        if local_paths.iter().any(|local| content.contains(local)) {
            offending.push(file);
        }
    }
    ensure!(offending.is_empty(), "these files contain one of {local_paths:?}: {offending:#?}");
    Ok(())
}
