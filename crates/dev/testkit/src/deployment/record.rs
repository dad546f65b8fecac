//! The committed transactions of a default deployment, from which a devnet starts without a Solidity compiler.
//! `make bindings` records them from the script. Unlike a saved state they can be replayed at any time, so that
//! every devnet begins in its first era.

use std::fs::File;

use alloy::primitives::Address;
use anyhow::{Context as _, Result};
use flate2::read::GzDecoder;
use iono_bindings::AddressBook;
use serde::{Deserialize, Serialize};

use crate::{Anvil, paths};

/// Relative to the repository's root.
const FILE: &str = "crates/dev/testkit/deployment.json.gz";
/// Unix time of the recording, and so the start of its first era.
const RECORDED_AT: u64 = 1_800_000_000;
/// The first era starts with the slot of the deployment.
const SLOT_SECONDS: u64 = 3_600;

#[derive(PartialEq, Serialize, Deserialize)]
struct Record {
    book: AddressBook,
    transactions: Vec<Transaction>,
}

#[derive(PartialEq, Serialize, Deserialize)]
struct Transaction {
    to: Address,
    /// In hex, as the chain takes it.
    input: String,
}

/// Deploys the market on a new chain that mines a block for every transaction.
pub(crate) async fn replay(anvil: &Anvil) -> Result<AddressBook> {
    let record = load().with_context(|| format!("cannot read {FILE}: `make bindings` writes it"))?;
    let (from, now) = (anvil.key(0).address(), anvil.now().await?);
    let [recorded, genesis] = [RECORDED_AT, now - now % SLOT_SECONDS].map(|time| format!("{time:064x}"));
    for (index, Transaction { to, input }) in record.transactions.into_iter().enumerate() {
        let input = input.replace(&recorded, &genesis);
        let sent = anvil.send_unsigned(from, to, alloy::hex::decode(input)?).await;
        sent.with_context(|| format!("transaction {index} of {FILE} failed: run `make bindings`"))?;
    }
    Ok(record.book)
}

fn load() -> Result<Record> {
    let file = File::open(paths::repo_root()?.join(FILE))?;
    Ok(serde_json::from_str(&std::io::read_to_string(GzDecoder::new(file))?)?)
}

#[cfg(test)]
mod tests {
    use alloy::consensus::Transaction as _;
    use alloy::providers::Provider as _;
    use anyhow::ensure;
    use flate2::Compression;
    use flate2::write::GzEncoder;

    use super::*;
    use crate::deployment::script;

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
        }
        // On another day, and in the middle of a slot.
        let time = RECORDED_AT + 1_001 * SLOT_SECONDS + 1_900;
        let anvil = Anvil::started_at(time).await?;
        let replayed = read_chain(&anvil, replay(&anvil).await?).await?;
        assert!(replayed == run_script(time).await?, "{FILE} is out of date: run `make bindings`");
        Ok(())
    }
}
