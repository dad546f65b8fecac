//! One occasion on which a trigger asks for a call: a *tick* of a schedule, a contract's log, or a random *draw* by a
//! block's hash.

use alloy::primitives::{B256, Bytes};
use iono_time::Timestamp;
use serde::{Deserialize, Serialize};

/// One occasion on which a trigger has fired. It is stored as JSON.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Firing {
    /// The nonce of the trigger's call. The contract delivers one result for each nonce, whatever the call's time and
    /// version.
    pub(super) nonce: B256,
    /// The version that took calls when it fired.
    pub(super) version: B256,
    /// The number of the version that took calls when the trigger fired.
    pub(super) version_number: u32,
    /// The id of the trigger that has fired. It covers the trigger's filter on topics, and is the same in every
    /// version.
    pub(super) trigger: B256,
    pub(super) cause: Cause,
    /// When the trigger fired.
    pub(super) time: Timestamp,
    /// The block of a log or a draw. For a tick, it is the block at which this node has noticed it.
    pub(super) block: u64,
    pub(super) input: Bytes,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Cause {
    Tick,
    Draw,
    Log { index_in_block: u64 },
}

impl Firing {
    /// Orders firings alike at all nodes, so that they start the same ones when a budget covers only a few.
    pub(super) fn place(&self) -> impl Ord + use<> {
        match self.cause {
            Cause::Log { index_in_block } => (self.time, self.block, index_in_block, self.nonce),
            Cause::Tick | Cause::Draw => (self.time, 0, 0, self.nonce),
        }
    }

    /// The log with this number in block 100, at second 1,000.
    #[cfg(test)]
    pub(super) fn example(number: u64) -> Self {
        Self {
            nonce: alloy::primitives::keccak256(number.to_be_bytes()),
            version: B256::ZERO,
            version_number: 1,
            trigger: B256::ZERO,
            cause: Cause::Log { index_in_block: number },
            time: Timestamp::from_secs(1_000),
            block: 100,
            input: Bytes::from_static(b"input"),
        }
    }
}
