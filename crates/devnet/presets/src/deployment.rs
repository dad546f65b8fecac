//! The recorded transactions of a default deployment, from which a local chain starts without a Solidity compiler.
//! `make bindings` records them from the script. Unlike a saved state they can be replayed at any time, so that
//! every chain begins in its first era.

use alloy::primitives::{Address, address};
use anyhow::{Context as _, Result};
use flate2::read::GzDecoder;
use iono_bindings::AddressBook;
use serde::{Deserialize, Serialize};

/// The account of Anvil's first key. It sends the transactions, and governs the market afterwards.
pub const DEPLOYER: Address = address!("0xf39Fd6e51aad88F6F4ce6aB8827279cffFb92266");
/// The Unix time of the recording, and so the start of its first era.
pub const RECORDED_AT: u64 = 1_800_000_000;
/// The length of a slot, the period of one round of Slark's checks. The first era starts at the beginning of the slot
/// in which the market is deployed.
pub const SLOT_SECONDS: u64 = 3_600;

const COMPRESSED_RECORD: &[u8] = include_bytes!("../deployment.json.gz");

/// The content of `deployment.json.gz`.
#[derive(PartialEq, Serialize, Deserialize)]
pub struct Record {
    /// The addresses of the contracts. Its chain id is 0.
    pub book: AddressBook,
    /// What [`DEPLOYER`] sends, in order.
    pub transactions: Vec<Transaction>,
}

/// A call that carries no ether.
#[derive(PartialEq, Serialize, Deserialize)]
pub struct Transaction {
    /// The contract that is called.
    pub to: Address,
    /// The call's data in hex, as the chain takes it.
    pub input: String,
}

/// Deploys the market on a new chain whose clock shows `now`. `send` has to send a call from [`DEPLOYER`] and wait until
/// it has succeeded. The caller fills in the chain id of the address book.
///
/// # Errors
/// Those of `send`.
pub async fn replay<Sent>(now: u64, send: impl Fn(Address, Vec<u8>) -> Sent) -> Result<AddressBook>
where
    Sent: Future<Output = Result<()>>,
{
    let record = load().context("the recorded deployment is damaged")?;

    // The recorded calls contain the start of the first era. It is replaced in their hex by the start of the present
    // slot.
    let recorded_start = abi_word(RECORDED_AT);
    let actual_start = abi_word(now - now % SLOT_SECONDS);
    for (index, transaction) in record.transactions.into_iter().enumerate() {
        let input = alloy::hex::decode(transaction.input.replace(&recorded_start, &actual_start))?;
        let sent = send(transaction.to, input).await;
        sent.with_context(|| format!("transaction {index} of the recorded deployment failed"))?;
    }
    Ok(record.book)
}

fn load() -> Result<Record> {
    let json = std::io::read_to_string(GzDecoder::new(COMPRESSED_RECORD))?;
    Ok(serde_json::from_str(&json)?)
}

/// A number as it stands in the hex of a call's data.
fn abi_word(number: u64) -> String {
    format!("{number:064x}")
}
