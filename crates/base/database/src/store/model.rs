//! Types of stored data: blocks, logs, intents and documents.

use std::ops::RangeInclusive;

use alloy_primitives::{Address, B256, Bytes, Log, LogData};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::error::StoreError;

/// A block by number and hash.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct BlockRef {
    /// The block's number, which is its height in the chain.
    pub number: u64,
    /// The block's hash.
    pub hash: B256,
}

/// A log that a contract emitted in a block of the canonical chain.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct StoredLog {
    /// Number of the block that has the log.
    pub block: u64,
    /// Index of the log within its block.
    pub index: u64,
    /// Hash of the transaction that emitted the log.
    pub transaction: B256,
    /// The emitting contract's address, and the log's topics and data.
    pub log: Log,
}

/// The columns `block`, `log_index`, `tx`, `address`, `topics` and `data` of the table `logs`.
type LogRow = (i64, i64, Vec<u8>, Vec<u8>, Vec<u8>, Vec<u8>);

impl StoredLog {
    /// All stored bytes concatenated: transaction (32), contract (20), topics, data.
    pub(crate) fn packed(&self) -> Vec<u8> {
        let topics: Vec<[u8; 32]> = self.log.topics().iter().map(|topic| topic.0).collect();
        let transaction = self.transaction.as_slice();
        let address = self.log.address.as_slice();
        [transaction, address, topics.as_flattened(), &self.log.data.data].concat()
    }

    pub(crate) fn from_row(row: LogRow) -> Result<Self, StoreError> {
        let (block, index, transaction, address, topics, data) = row;
        let corrupt = || StoreError::Corrupt {
            what: format!("logs, block {block}, log {index}"),
            reason: "wrong length".to_owned(),
        };
        let (topics, rest) = topics.as_chunks::<32>();
        let data = LogData::new(topics.iter().map(B256::from).collect(), Bytes::from(data));
        if !rest.is_empty() {
            return Err(corrupt());
        }
        Ok(Self {
            block: block.cast_unsigned(),
            index: index.cast_unsigned(),
            transaction: B256::try_from(transaction.as_slice()).map_err(|_| corrupt())?,
            log: Log {
                address: Address::try_from(address.as_slice()).map_err(|_| corrupt())?,
                data: data.ok_or_else(corrupt)?,
            },
        })
    }
}

/// A filter for stored logs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogQuery {
    /// Numbers of the blocks whose logs are selected.
    pub blocks: RangeInclusive<u64>,
    /// The only contract whose logs are selected; `None` selects all contracts.
    pub address: Option<Address>,
}

impl LogQuery {
    /// A query for the logs of all contracts in these blocks.
    #[must_use]
    pub fn blocks(blocks: RangeInclusive<u64>) -> Self {
        Self { blocks, address: None }
    }
}

/// A range of blocks to apply.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Batch<'a> {
    /// First block of the range: blocks and logs that are stored from there on are replaced.
    pub from: u64,
    /// Blocks to store; the highest becomes the cursor.
    pub blocks: &'a [BlockRef],
    /// Logs of the range.
    pub logs: &'a [StoredLog],
    /// Changes of the daemon's documents, which are written in the same transaction as the blocks.
    pub changes: &'a [Change],
    /// The lowest block to which a rollback has to stay possible. Of a range of old blocks only the last one is stored,
    /// so this block may be missing. Therefore the highest stored block at or below it stays, and all lower ones are
    /// deleted. Their logs stay.
    pub forget_below: u64,
}

/// A change of a daemon's own documents.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Change {
    /// Writes a document.
    Put {
        /// Namespace of the document.
        namespace: String,
        /// Key of the document within its namespace.
        key: String,
        /// The document's new body.
        body: Value,
        /// The version that the document must have now, 0 when it must not exist; `None` for any.
        version: Option<u64>,
    },
    /// Deletes a document, if it exists.
    Delete {
        /// Namespace of the document.
        namespace: String,
        /// Key of the document within its namespace.
        key: String,
    },
}

impl Change {
    /// Writes a document, whatever its version is.
    ///
    /// # Errors
    /// [`StoreError::Corrupt`] when `body` cannot be JSON, such as a map whose keys are no strings.
    pub fn put<T: Serialize>(namespace: &str, key: impl ToString, body: &T) -> Result<Self, StoreError> {
        let namespace = namespace.to_owned();
        let key = key.to_string();
        let body = serde_json::to_value(body).map_err(|error| StoreError::Corrupt {
            what: format!("{namespace}/{key}"),
            reason: error.to_string(),
        })?;
        Ok(Self::Put { namespace, key, body, version: None })
    }

    /// Deletes a document.
    #[must_use]
    pub fn delete(namespace: &str, key: impl ToString) -> Self {
        Self::Delete { namespace: namespace.to_owned(), key: key.to_string() }
    }
}

/// A document as it is stored.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Document {
    /// Key of the document within its namespace.
    pub key: String,
    /// How often the document was written; a new one has version 1.
    pub version: u64,
    /// The document's content as JSON.
    pub body: Value,
}

impl Document {
    /// Parses the body.
    ///
    /// # Errors
    /// [`StoreError::Corrupt`] when it is not a `T`.
    pub fn parse<T: for<'de> Deserialize<'de>>(&self) -> Result<T, StoreError> {
        T::deserialize(&self.body).map_err(|error| StoreError::Corrupt {
            what: format!("document {}", self.key),
            reason: error.to_string(),
        })
    }
}

/// Progress of an intent.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum IntentState {
    /// The transaction is in the journal, and was not sent yet.
    Queued,
    /// The transaction was signed and handed to an RPC endpoint; it may be in the mempool, mined or lost.
    Sent,
    /// The transaction is in a block that a reorganisation may still remove.
    Mined,
    /// The transaction is in a final block.
    Final,
    /// The transaction reverted, and will not be sent again.
    Failed,
}

impl IntentState {
    /// Every state that an intent can have.
    pub const ALL: [Self; 5] = [Self::Queued, Self::Sent, Self::Mined, Self::Final, Self::Failed];

    /// The name under which the state is stored.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Queued => "queued",
            Self::Sent => "sent",
            Self::Mined => "mined",
            Self::Final => "final",
            Self::Failed => "failed",
        }
    }

    /// Whether the sender still has to act on an intent in this state.
    #[must_use]
    pub fn is_open(self) -> bool {
        !matches!(self, Self::Final | Self::Failed)
    }
}

/// A transaction that is to be sent once.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Intent {
    /// The caller's idempotency key, such as `bid:42`.
    pub key: String,
    /// The account that sends.
    pub sender: Address,
    /// How far the transaction has got.
    pub state: IntentState,
    /// The nonce with which the transaction was signed; `None` while it has none.
    pub nonce: Option<u64>,
    /// The call and its attempts, in the sender's own format.
    pub body: Value,
}
