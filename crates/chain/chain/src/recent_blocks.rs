//! The newest blocks with their logs, kept for all followers of a daemon. The first that needs a block reads the logs of
//! everybody's contracts.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::{Duration, Instant};

use alloy::primitives::{Address, B256};
use iono_database::StoredLog;
use parking_lot::Mutex;

use crate::LogSelection;
use crate::header::BlockHeader;

/// A follower that is further behind reads ranges.
const MAX_BLOCKS: usize = 128;
/// How long an endpoint counts as one that delivers logs late, which costs more requests.
const LATE_LOGS_TIME: Duration = Duration::from_secs(3_600);

/// A cache of the newest blocks with their logs, which followers share. Blocks are found by their hash, so a re-org
/// makes none of them wrong.
#[derive(Default)]
pub(crate) struct RecentBlocks(Mutex<State>);

#[derive(Default)]
struct State {
    contracts: Arc<[Address]>,
    blocks: VecDeque<Block>,
    late_logs_at: Option<Instant>,
}

struct Block {
    header: BlockHeader,
    /// The contracts whose logs are read.
    contracts: Arc<[Address]>,
    logs: Vec<StoredLog>,
}

impl RecentBlocks {
    /// From now on the logs of these contracts are read too.
    pub(crate) fn add_contracts(&self, added: &[Address]) {
        let mut state = self.0.lock();
        let mut contracts = [&*state.contracts, added].concat();
        contracts.sort_unstable();
        contracts.dedup();
        state.contracts = contracts.into();
    }

    /// The contracts of all followers.
    pub(crate) fn contracts(&self) -> Arc<[Address]> {
        self.0.lock().contracts.clone()
    }

    pub(crate) fn insert(&self, header: BlockHeader, contracts: Arc<[Address]>, logs: Vec<StoredLog>) {
        let blocks = &mut self.0.lock().blocks;
        if blocks.len() == MAX_BLOCKS {
            blocks.pop_front();
        }
        blocks.push_back(Block { header, contracts, logs });
    }

    /// A block with its selected logs, if they were read.
    pub(crate) fn get(&self, hash: B256, selection: &LogSelection) -> Option<(BlockHeader, Vec<StoredLog>)> {
        let state = self.0.lock();
        let block = state.blocks.iter().rfind(|block| block.header.block.hash == hash)?;
        let logs = block.logs.iter().filter(|stored| selection.contains(&stored.log));
        let is_complete = selection.contracts().iter().all(|contract| block.contracts.contains(contract));
        is_complete.then(|| (block.header, logs.cloned().collect()))
    }

    /// Records that a recheck has found logs that were missed, and drops the blocks, which may lack them.
    pub(crate) fn note_late_logs(&self) {
        let mut state = self.0.lock();
        state.late_logs_at = Some(Instant::now());
        state.blocks.clear();
    }

    pub(crate) fn had_late_logs(&self) -> bool {
        self.0.lock().late_logs_at.is_some_and(|at| at.elapsed() < LATE_LOGS_TIME)
    }
}
