//! A vault loses two of its five holders, its indexer's database and the owner's cache; the key restores it.

use std::path::Path;

use alloy::primitives::U256;
use anyhow::{Context as _, Result};
use iono_bindings::IUsageBook;
use rand::{Rng as _, SeedableRng as _};
use serde::Serialize;

use crate::cli::{number, text};
use crate::network::path;
use crate::storage::{StorageNetwork, files_in};

/// In the name and in the content of each file.
pub const SECRET: &str = "confidential";

/// What is left afterwards.
#[derive(Debug, Clone, Default, Serialize)]
pub struct StorageFigures {
    /// Of the files that were put.
    pub storage_bytes: u64,
    /// Of those that did not come back the same.
    pub storage_bytes_lost: u64,
    /// The fewest intact files of one slice, at holders that run.
    pub storage_min_replicas: u64,
    /// Difference between the deposit, and the fund with what its channels have put in ledgers.
    pub storage_wei_unaccounted: u128,
}

/// Runs on a network with five holders and no vault. `report` gets who did what, and a note.
///
/// # Errors
/// When a step fails.
pub async fn run_scenario(
    storage: &mut StorageNetwork,
    report: &mut dyn FnMut(&str, &str, &str),
) -> Result<StorageFigures> {
    let (files, restored) = (storage.network.dir().join("files"), storage.network.dir().join("restored"));
    let fund = text(&storage.create_vault().await?, "/fund")?;
    report("owner", "create a vault with 50 dollars", "five holders, three replicas");
    let mut storage_bytes = 0;
    // Each put has slices of its own, so that every holder is likely to get some.
    for (part, size) in [17 << 20, 0, 1, 65_536, 65_537, 300_000, 5_000, 900].into_iter().enumerate() {
        let (folder, mut content) = (files.join(format!("part-{part}")), vec![0; size]);
        rand::rngs::StdRng::seed_from_u64(part as u64).fill_bytes(&mut content[..size.min(1 << 20)]);
        std::fs::create_dir_all(&folder)?;
        std::fs::write(folder.join(format!("{SECRET} ü.bin")), content)?;
        std::fs::write(folder.join("note.txt"), SECRET.repeat(part + 1))?;
        storage_bytes += number(
            &storage.storage(&["put", path(&folder)?, &format!("backup/part-{part}")]).await?,
            "/bytes",
        )?;
    }
    report("owner", "put 16 files, and go offline", &format!("{storage_bytes} bytes"));

    // The two with the most pieces.
    let mut order: Vec<usize> = (0..storage.holders.len()).collect();
    order.sort_by_cached_key(|holder| {
        std::cmp::Reverse(storage.holders[*holder].pieces().map_or(0, |pieces| pieces.len()))
    });
    storage.holders[order[0]].kill().await;
    let damaged = storage.holders[order[1]].pieces()?;
    for piece in &damaged {
        std::fs::write(piece, vec![0; piece.metadata()?.len() as usize])?;
    }
    report("holders", "one is killed, one damages its pieces", &format!("{} pieces", damaged.len()));
    let (killed, running) = ((order[0] + 1).to_string(), &*storage);
    let is_repaired = |vault: &serde_json::Value| {
        vault["holders"][&killed] == "silent"
            && vault["min_replicas"] == 3
            && fewest_intact(running).is_ok_and(|fewest| fewest >= 3)
    };
    running.until_indexed("the repair", is_repaired).await?;
    report("indexer", "audit, and copy the slices", "");

    storage.indexer.lose_data().await?;
    std::fs::remove_dir_all(storage.owner.home().join("storage"))?;
    storage.indexer.start(None).await?;
    report("disks", "lose the indexer's database and the owner's folder", "");
    storage.storage(&["recover"]).await?;
    storage.storage(&["get", "backup", path(&restored)?]).await?;
    report("owner", "recover with the key, and get all files", "");
    Ok(StorageFigures {
        storage_bytes,
        storage_bytes_lost: bytes_lost(&files, &restored)?,
        storage_min_replicas: fewest_intact(storage)?,
        storage_wei_unaccounted: unaccounted(storage, &fund).await?,
    })
}

/// The bytes of the files that are not the same in `restored`; an empty one counts as one.
///
/// # Errors
/// When the originals cannot be read.
pub fn bytes_lost(originals: &Path, restored: &Path) -> Result<u64> {
    let mut lost = 0;
    for file in files_in(originals)? {
        let content = std::fs::read(&file)?;
        if std::fs::read(restored.join(file.strip_prefix(originals)?)).ok().as_ref() != Some(&content) {
            lost += content.len().max(1) as u64;
        }
    }
    Ok(lost)
}

/// From the holders' disks. A damaged file has only zeroes.
fn fewest_intact(storage: &StorageNetwork) -> Result<u64> {
    let mut counts = std::collections::BTreeMap::new();
    for holder in &storage.holders {
        for piece in holder.pieces()? {
            let mut start = [0; 16];
            std::io::Read::read_exact(&mut std::fs::File::open(&piece)?, &mut start)?;
            *counts.entry(piece.file_name().map(ToOwned::to_owned)).or_default() +=
                u64::from(holder.daemon.is_some() && start != [0; 16]);
        }
    }
    counts.into_values().min().context("no holder has a piece")
}

async fn unaccounted(storage: &StorageNetwork, fund: &str) -> Result<u128> {
    let (book, chain) = (&storage.network.book, storage.network.anvil.provider());
    let block = alloy::providers::Provider::get_block_number(chain).await?.into();
    let usage = IUsageBook::new(book.usage_book.context("no UsageBook")?, chain);
    let fund = usage.fundOf(fund.parse()?).block(block).call().await?;
    let mut found = fund.free + fund.reserved;
    for provider in 1..=storage.holders.len() {
        let escrow = iono_bindings::IEscrow::new(book.escrow, chain);
        let ledger = escrow.ledgerOf(U256::from(provider), fund.token).block(block).call().await?;
        found += ledger.net + ledger.fee;
    }
    Ok(found.abs_diff(U256::from(50_000_000)).saturating_to())
}
