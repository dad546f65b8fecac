//! A log as an RPC endpoint sends it.

use alloy::primitives::{Address, B256, Bytes, Log, LogData, U64};
use alloy::transports::{TransportError, TransportErrorKind};
use iono_database::StoredLog;
use serde::Deserialize;

/// The fields of an RPC's log that are needed. alloy's own type flattens three structs, for which serde parses
/// each log twice.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct RpcLog {
    address: Address,
    topics: Vec<B256>,
    data: Bytes,
    block_number: Option<U64>,
    transaction_hash: Option<B256>,
    log_index: Option<U64>,
    removed: Option<bool>,
}

impl RpcLog {
    /// Whether a subscription or a filter takes this log back after a re-org.
    pub(crate) fn is_removed(&self) -> bool {
        self.removed == Some(true)
    }

    pub(crate) fn into_stored(self) -> Result<StoredLog, TransportError> {
        let missing =
            || TransportErrorKind::custom_str("the RPC sent a log without its block, index or transaction");
        let too_many = || TransportErrorKind::custom_str("the RPC sent a log with more than four topics");
        let data = LogData::new(self.topics, self.data).ok_or_else(too_many)?;
        Ok(StoredLog {
            block: self.block_number.ok_or_else(missing)?.to(),
            index: self.log_index.ok_or_else(missing)?.to(),
            transaction: self.transaction_hash.ok_or_else(missing)?,
            log: Log { address: self.address, data },
        })
    }
}
