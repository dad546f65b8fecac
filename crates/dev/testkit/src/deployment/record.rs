//! Replays the recorded deployment on a test's chain. The test of this file also writes the record.

use anyhow::{Context as _, Result};
use iono_bindings::AddressBook;
use iono_presets::deployment::{self, DEPLOYER};

use crate::Anvil;

/// Deploys the market on a new chain that mines a block for every transaction.
pub(crate) async fn replay(anvil: &Anvil) -> Result<AddressBook> {
    let now = anvil.now().await?;
    let replayed = deployment::replay(now, |to, input| anvil.send_unsigned(DEPLOYER, to, input)).await;
    replayed.context("cannot deploy the market; if the contracts have changed, run `make bindings`")
}

#[cfg(test)]
mod tests {
    use std::fs::File;

    use alloy::consensus::Transaction as _;
    use alloy::providers::Provider as _;
    use anyhow::ensure;
    use flate2::Compression;
    use flate2::write::GzEncoder;
    use iono_presets::deployment::{RECORDED_AT, Record, SLOT_SECONDS, Transaction};

    use super::*;
    use crate::deployment::script;
    use crate::paths;

    /// Relative to the repository's root.
    const FILE: &str = "crates/devnet/presets/deployment.json.gz";

    /// All transactions of a chain. Its random id is left out.
    async fn read_chain(anvil: &Anvil, book: AddressBook) -> Result<Record> {
        let mut transactions = Vec::new();
        for number in 1..=anvil.provider().get_block_number().await? {
            let block = anvil.provider().get_block(number.into()).full().await?.context("no block")?;
            for sent in block.transactions.txns() {
                ensure!(sent.value().is_zero(), "the record cannot hold a transfer of ether");
                let to = sent.to().context("the record cannot hold a creation without a factory")?;
                transactions.push(Transaction { to, input: sent.input().to_string() });
            }
        }
        Ok(Record { book: AddressBook { chain_id: 0, ..book }, transactions })
    }

    async fn run_script(time: u64) -> Result<Record> {
        let anvil = Anvil::started_at(time).await?;
        read_chain(&anvil, script::run(&anvil, &[]).await?).await
    }

    #[tokio::test]
    async fn a_replay_sends_what_the_script_sends() -> Result<()> {
        if std::env::var_os("UPDATE_RECORD").is_some() {
            let record = run_script(RECORDED_AT).await?;
            let mut file = GzEncoder::new(File::create(paths::repo_root()?.join(FILE))?, Compression::best());
            serde_json::to_writer_pretty(&mut file, &record)?;
            file.finish()?;
            // This program contains the former record, so only the next build can replay the new one.
            return Ok(());
        }
        // On another day, and in the middle of a slot.
        let time = RECORDED_AT + 1_001 * SLOT_SECONDS + 1_900;
        let anvil = Anvil::started_at(time).await?;
        let replayed = read_chain(&anvil, replay(&anvil).await?).await?;
        assert!(replayed == run_script(time).await?, "{FILE} is out of date: run `make bindings`");
        Ok(())
    }
}
