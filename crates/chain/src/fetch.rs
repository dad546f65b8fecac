//! Reads ranges of blocks from an RPC: far below the head by number, in ranges as long as the endpoint accepts;
//! near the head block by block and by hash, so that every log belongs to the chain that the headers form.

use std::sync::Arc;
use std::time::Duration;

use alloy::eips::BlockNumberOrTag;
use alloy::primitives::{Address, B256, Bloom, BloomInput, Bytes, LogData, U64};
use alloy::providers::{DynProvider, Provider};
use alloy::rpc::types::Filter;
use alloy::transports::{TransportError, TransportErrorKind};
use futures::{StreamExt, TryStreamExt, stream};
use iono_store::{BlockRef, StoredLog};
use serde::Deserialize;

use crate::Rpc;
use crate::error::FetchError;
use crate::logs::LogReader;

/// Parallel requests near the head.
const PARALLEL_REQUESTS: usize = 16;
/// Wait before logs are requested again. Nodes announce a block before they have indexed its logs: the header's
/// bloom filter then contains a contract of ours, but the endpoint returns no logs of it.
const LOG_RETRY_DELAY: Duration = Duration::from_millis(250);
/// Retries when the bloom filter is reliable, and when it often gives false positives.
const MAX_LOG_RETRIES: (u32, u32) = (8, 1);
/// Up to this rate of false positives a bloom filter counts as reliable.
const MAX_FALSE_POSITIVE_RATE: f64 = 0.02;

/// The fields of a block's header that are used here.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct BlockHeader {
    pub(crate) block: BlockRef,
    pub(crate) parent: B256,
    pub(crate) timestamp: u64,
    bloom: Bloom,
}

/// Blocks and logs of a range.
#[derive(Debug, Clone)]
pub(crate) struct FetchedRange {
    pub(crate) from: u64,
    /// Headers to store, in order; the last one ends the range.
    pub(crate) blocks: Vec<BlockHeader>,
    pub(crate) logs: Vec<StoredLog>,
}

/// Reads one chain's contracts; cheap to clone.
#[derive(Clone)]
pub(crate) struct Fetcher {
    provider: DynProvider,
    contracts: Arc<[Address]>,
    reader: LogReader,
}

impl Fetcher {
    pub(crate) fn new(provider: DynProvider, reader: LogReader, contracts: Vec<Address>) -> Self {
        Self { provider, contracts: contracts.into(), reader }
    }

    /// Reads the same contracts over another RPC.
    pub(crate) fn over(&self, rpc: &Rpc) -> Self {
        Self::new(rpc.provider().clone(), rpc.logs().clone(), self.contracts.to_vec())
    }

    /// Reads other contracts over the same RPC.
    pub(crate) fn of(&self, contracts: Vec<Address>) -> Self {
        Self::new(self.provider.clone(), self.reader.clone(), contracts)
    }

    /// The contracts that it reads.
    pub(crate) fn contracts(&self) -> &[Address] {
        &self.contracts
    }

    /// A block's header; `None` when the chain is not that long, or when the endpoint is behind.
    pub(crate) async fn header(
        &self,
        number: BlockNumberOrTag,
    ) -> Result<Option<BlockHeader>, TransportError> {
        let block = self.provider.get_block_by_number(number).await?;
        Ok(block.map(|block| BlockHeader {
            block: BlockRef { number: block.header.number, hash: block.header.hash },
            parent: block.header.parent_hash,
            timestamp: block.header.timestamp,
            bloom: block.header.logs_bloom,
        }))
    }

    /// The header of a block below the head; an error when the endpoint does not have it.
    pub(crate) async fn existing_header(&self, number: u64) -> Result<BlockHeader, FetchError> {
        self.header(number.into()).await?.ok_or(FetchError::Inconsistent)
    }

    /// Last block of a range that begins at `from`: as long as the endpoint accepts, but not beyond `last`.
    pub(crate) fn range_end(&self, from: u64, last: u64) -> u64 {
        self.reader.range_end(from, last)
    }

    fn filter(&self) -> Filter {
        Filter::new().address(self.contracts.to_vec())
    }

    /// Logs of blocks `from` to `to`, or to an earlier block when the endpoint refuses that many; with the last
    /// block.
    pub(crate) async fn logs(&self, from: u64, to: u64) -> Result<(Vec<StoredLog>, u64), TransportError> {
        let (logs, last) = self.reader.read_up_to::<RpcLog>(&self.filter(), from, to).await?;
        Ok((to_stored(logs)?, last))
    }

    /// Blocks `from` to `to`, all of them final; to an earlier block when the endpoint refuses that many.
    pub(crate) async fn final_range(&self, from: u64, to: u64) -> Result<FetchedRange, FetchError> {
        let (logs, head) = tokio::join!(self.logs(from, to), self.existing_header(to));
        let (logs, last) = logs?;
        let head = if last == to { head? } else { self.existing_header(last).await? };
        Ok(FetchedRange { from, blocks: vec![head], logs })
    }

    /// Blocks `from` to `to`, which may be re-organised away while they are read.
    pub(crate) async fn recent_range(&self, from: u64, to: u64) -> Result<FetchedRange, FetchError> {
        let before = self.existing_header(to).await?;
        let (logs, last) = self.logs(from, to).await?;
        let after = self.existing_header(last).await?;
        if last == to && after.block != before.block {
            return Err(FetchError::Inconsistent);
        }
        Ok(FetchedRange { from, blocks: vec![after], logs })
    }

    /// Blocks `from` to the given head, each with its header, as one chain.
    pub(crate) async fn near_head(&self, from: u64, head: BlockHeader) -> Result<FetchedRange, FetchError> {
        let read: Vec<(BlockHeader, Vec<StoredLog>)> = stream::iter(from..=head.block.number)
            .map(|number| async move {
                let block =
                    if number == head.block.number { head } else { self.existing_header(number).await? };
                Ok::<_, FetchError>((block, self.block_logs(&block).await?))
            })
            .buffered(PARALLEL_REQUESTS)
            .try_collect()
            .await?;
        let (blocks, logs): (Vec<BlockHeader>, Vec<_>) = read.into_iter().unzip();
        if blocks.windows(2).any(|pair| pair[1].parent != pair[0].block.hash) {
            return Err(FetchError::Inconsistent);
        }
        Ok(FetchedRange { from, blocks, logs: logs.into_iter().flatten().collect() })
    }

    /// Logs of one block by its hash; requested again while its bloom filter says that some are missing.
    async fn block_logs(&self, head: &BlockHeader) -> Result<Vec<StoredLog>, TransportError> {
        let filter = self.filter().at_block_hash(head.block.hash);
        let mut retries = 0;
        loop {
            let logs: Vec<RpcLog> = self.provider.raw_request("eth_getLogs".into(), (&filter,)).await?;
            let logs = to_stored(logs)?;
            if !self.lacks_logs(head, &logs) {
                return Ok(logs);
            }
            let (reliable, unreliable) = MAX_LOG_RETRIES;
            let wrong = false_positive_rate(&head.bloom) * (self.contracts.len() as f64);
            if retries == if wrong < MAX_FALSE_POSITIVE_RATE { reliable } else { unreliable } {
                return Ok(logs);
            }
            retries += 1;
            tracing::debug!(
                block = head.block.number,
                retries,
                "the header tells of logs that the RPC does not have yet"
            );
            tokio::time::sleep(LOG_RETRY_DELAY).await;
        }
    }

    /// Whether the bloom filter contains one of our contracts of which there are no logs.
    fn lacks_logs(&self, head: &BlockHeader, logs: &[StoredLog]) -> bool {
        self.contracts.iter().any(|contract| {
            head.bloom.contains_input(BloomInput::Raw(contract.as_slice()))
                && logs.iter().all(|log| log.log.address != *contract)
        })
    }
}

/// Probability that a bloom filter matches a value that it does not contain: three of its bits are compared.
fn false_positive_rate(bloom: &Bloom) -> f64 {
    let set_bits: u32 = bloom.iter().map(|byte| byte.count_ones()).sum();
    (f64::from(set_bits) / (8.0 * Bloom::len_bytes() as f64)).powi(3)
}

fn to_stored(logs: Vec<RpcLog>) -> Result<Vec<StoredLog>, TransportError> {
    logs.into_iter().map(RpcLog::into_stored).collect()
}

/// The fields of an RPC's log that are stored. alloy's own type flattens three structs, for which serde parses
/// each log twice.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
struct RpcLog {
    address: Address,
    topics: Vec<B256>,
    data: Bytes,
    block_number: Option<U64>,
    transaction_hash: Option<B256>,
    log_index: Option<U64>,
}

impl RpcLog {
    fn into_stored(self) -> Result<StoredLog, TransportError> {
        let missing =
            || TransportErrorKind::custom_str("the RPC sent a log without its block, index or transaction");
        let too_many = || TransportErrorKind::custom_str("the RPC sent a log with more than four topics");
        let data = LogData::new(self.topics, self.data).ok_or_else(too_many)?;
        Ok(StoredLog {
            block: self.block_number.ok_or_else(missing)?.to(),
            index: self.log_index.ok_or_else(missing)?.to(),
            transaction: self.transaction_hash.ok_or_else(missing)?,
            log: alloy::primitives::Log { address: self.address, data },
        })
    }
}
