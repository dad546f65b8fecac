//! What the processes that use one key on this machine share: locks by which they take turns, and the lists of their
//! transactions and user operations. A key has to be able to close its leases anywhere, so a folder that cannot be
//! written fails no operation.

#[cfg(test)]
mod tests;

use std::fs::{File, OpenOptions, TryLockError};
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::path::PathBuf;
use std::time::Duration;

use alloy::primitives::{Address, keccak256};
use iono_reader::chain::{Chain, SentHash};
use tokio::time::{Instant, sleep};

const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// How often a node is asked for a block that another process has already seen.
const CATCH_UP_ATTEMPTS: u32 = 20;
const CATCH_UP_PAUSE: Duration = Duration::from_millis(250);
/// The file with the block of the key's last mined transaction.
const LAST_BLOCK_FILE: &str = "last-block";
/// The file with a line for each transaction that was sent.
const SENT_FILE: &str = "sent.jsonl";
/// The file with a line for each user operation that was mined, with the hash of its bundle.
const OPERATIONS_FILE: &str = "operations.jsonl";
/// The file with the user operations whose outcome is in doubt.
const JOURNAL_FILE: &str = "journal.json";
/// The most bytes that are read of a file of sent transactions, which is room for a million of them.
const MAX_SENT_BYTES: u64 = 100 << 20;
/// The bytes of a call that hold its first argument.
const FIRST_ARGUMENT: std::ops::Range<usize> = 4..36;

/// What only one operation of a key may use at a time. An operation takes several only in this order.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Shared {
    /// The key's balances, allowances and permits.
    Funds,
    /// What a call changes, such as one lease. Records share 256 locks, so that the files do not pile up.
    Record(u8),
    /// The key's next nonce.
    Nonce,
}

impl Shared {
    /// The lock for what a call changes. The contracts take the lease, order, escrow account or function that a call
    /// changes as its first argument, so the lock follows from the contract and that argument.
    pub(crate) fn record_of(contract: Address, call: &[u8]) -> Self {
        let argument = call.get(FIRST_ARGUMENT).unwrap_or_default();
        Self::Record(keccak256([contract.as_slice(), argument].concat())[0])
    }

    fn file_name(self) -> String {
        match self {
            Self::Funds => "funds.lock".to_owned(),
            Self::Record(number) => format!("record-{number}.lock"),
            Self::Nonce => "nonce.lock".to_owned(),
        }
    }
}

/// The folder of one key on one chain.
#[derive(Debug, Clone)]
pub struct KeyFolder {
    path: PathBuf,
    /// How long an operation waits for its turn while no transaction of the key is mined.
    lock_timeout: Duration,
}

impl KeyFolder {
    pub(crate) fn new(path: PathBuf, lock_timeout: Duration) -> Self {
        Self { path, lock_timeout }
    }

    /// Waits for a turn, which lasts until the file is closed. `None` means going on without one: a suspended process
    /// must not keep the others from extending or closing their leases.
    pub(crate) async fn lock(&self, shared: Shared, on_wait: impl Fn()) -> Option<File> {
        let file = self.open(&shared.file_name())?;
        let mut seen_block = self.last_block();
        let mut progressed_at = Instant::now();
        while progressed_at.elapsed() < self.lock_timeout {
            match file.try_lock() {
                Ok(()) => return Some(file),
                Err(TryLockError::WouldBlock) => on_wait(),
                Err(TryLockError::Error(_)) => return None,
            }
            sleep(POLL_INTERVAL).await;
            // A newly mined transaction shows that the lock's holder is at work, so the timeout starts again.
            let block = self.last_block();
            if block != seen_block {
                seen_block = block;
                progressed_at = Instant::now();
            }
        }
        None
    }

    /// Waits until the RPC has the block of the key's last mined transaction, so that the following reads show what the
    /// previous turn has changed. Reads go to the newest block that the RPC has named to this process.
    pub async fn catch_up(&self, chain: &Chain) {
        let Some(wanted) = self.last_block() else { return };
        for _ in 0..CATCH_UP_ATTEMPTS {
            let is_behind = chain.block_number().await.is_ok_and(|head| head < wanted);
            if !is_behind {
                return;
            }
            sleep(CATCH_UP_PAUSE).await;
        }
    }

    pub(crate) fn note_mined(&self, block: u64) {
        if let Err(error) =
            iono_private_files::write_private(&self.path.join(LAST_BLOCK_FILE), block.to_string().as_bytes())
        {
            tracing::debug!(%error, "the transaction's block is not noted");
        }
    }

    pub(crate) fn note_sent(&self, sent: SentHash) {
        self.append(SENT_FILE, sent);
    }

    pub(crate) fn note_operation(&self, mined: SentHash) {
        self.append(OPERATIONS_FILE, mined);
    }

    pub(crate) fn journal_file(&self) -> PathBuf {
        self.path.join(JOURNAL_FILE)
    }

    fn append(&self, name: &str, sent: SentHash) {
        let Some(mut file) = self.open(name) else { return };
        // The line end comes first, so that a torn line does not spoil the next one.
        let line = format!("\n{}", serde_json::to_string(&sent).unwrap_or_default());
        if let Err(error) = file.write_all(line.as_bytes()) {
            tracing::debug!(%error, "the transaction is not noted");
        }
    }

    /// The transactions that were sent from this machine, oldest first. Some may never have been mined.
    pub fn sent(&self) -> Vec<SentHash> {
        self.read_list(SENT_FILE)
    }

    /// The user operations that this machine has seen mined, oldest first, by their nonces at the EntryPoint.
    pub fn operations(&self) -> Vec<SentHash> {
        self.read_list(OPERATIONS_FILE)
    }

    fn read_list(&self, name: &str) -> Vec<SentHash> {
        let Ok(file) = File::open(self.path.join(name)) else { return Vec::new() };
        let lines = BufReader::new(file.take(MAX_SENT_BYTES)).split(b'\n').map_while(Result::ok);
        lines.filter_map(|line| serde_json::from_slice(&line).ok()).collect()
    }

    fn last_block(&self) -> Option<u64> {
        std::fs::read_to_string(self.path.join(LAST_BLOCK_FILE)).ok()?.parse().ok()
    }

    fn open(&self, name: &str) -> Option<File> {
        // The cache around this folder is private too, and may not exist yet.
        iono_private_files::private_dir(self.path.parent()?).ok()?;
        iono_private_files::private_dir(&self.path).ok()?;
        OpenOptions::new().create(true).append(true).open(self.path.join(name)).ok()
    }
}
