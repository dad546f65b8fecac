//! What the follower keeps of a block's header.

use alloy::primitives::{B256, Bloom};
use alloy::rpc::types::Header;
use iono_database::BlockRef;
use iono_time::Timestamp;

/// The fields of a block's header that are used here.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct BlockHeader {
    pub(crate) block: BlockRef,
    pub(crate) parent: B256,
    pub(crate) timestamp: Timestamp,
    /// The block's base fee, in wei per unit of gas.
    pub(crate) base_fee: Option<u64>,
    /// The bloom filter of the block's logs. It is `None` when it is empty although the block has transactions: some
    /// chains do not fill it.
    pub(crate) bloom: Option<Bloom>,
}

impl From<&Header> for BlockHeader {
    fn from(header: &Header) -> Self {
        Self {
            block: BlockRef { number: header.number, hash: header.hash },
            parent: header.parent_hash,
            timestamp: Timestamp::from_secs(header.timestamp),
            base_fee: header.base_fee_per_gas,
            bloom: (header.logs_bloom != Bloom::ZERO || header.gas_used == 0).then_some(header.logs_bloom),
        }
    }
}
