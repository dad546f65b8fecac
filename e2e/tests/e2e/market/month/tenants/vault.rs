//! A tenant who keeps a vault, with a file for each note.

use std::collections::BTreeSet;
use std::fs;

use anyhow::{Context as _, Result, ensure};
use iono_e2e::storage::files_in;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use super::account::Account;
use crate::market::month::daemons::Stage;

const FILE_BYTES: usize = 200_000;

pub(crate) struct Vault {
    pub(crate) account: Account,
}

impl Vault {
    pub(super) async fn create(stage: &Stage, indexer: &str) -> Result<Self> {
        let account = Account::with_ether(stage, "archivist").await?;
        account.run(&format!("storage init --deposit 20 --indexer {indexer}")).await?;
        Ok(Self { account })
    }

    pub(super) async fn write(&self, note: u64) -> Result<()> {
        let file = tempfile::NamedTempFile::new()?;
        fs::write(&file, content(note))?;
        self.account.run(&format!("storage put {} notes/{note}", file.path().display())).await.map(drop)
    }

    /// Fetches all files, and checks their content.
    pub(super) async fn notes(&self) -> Result<BTreeSet<u64>> {
        let folder = tempfile::tempdir()?;
        self.account.run(&format!("storage get notes {}", folder.path().display())).await?;
        let mut notes = BTreeSet::new();
        for file in files_in(folder.path())? {
            let note = file.file_name().context("a file without a name")?.to_string_lossy().parse()?;
            ensure!(fs::read(&file)? == content(note), "the file of note {note} has other content");
            notes.insert(note);
        }
        Ok(notes)
    }
}

fn content(note: u64) -> Vec<u8> {
    StdRng::seed_from_u64(note).random_iter().take(FILE_BYTES).collect()
}
