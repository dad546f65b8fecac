//! Decides when the miner makes a block, and when it saves the chain.
//!
//! Anvil keeps all blocks in memory, and can only save them all at once. So a devnet that nobody uses makes fewer.

#[cfg(test)]
mod tests;

/// The chain is saved at least once in this many blocks. After a kill, daemons see the unsaved ones as a re-org, which
/// must be shallower than their `finality_depth` of 64.
pub(super) const MAX_UNSAVED_BLOCKS: u32 = 48;
/// While transactions keep coming, they are saved after this many blocks.
const MAX_BLOCKS_WITH_UNSAVED_TRANSACTIONS: u32 = 8;
/// The chain is idle after this many blocks without a transaction. It is longer than all waits that count blocks.
const IDLE_AFTER_BLOCKS: u32 = 300;
/// The seconds between the blocks of an idle chain, in turn. They differ, because a daemon that sees regular blocks
/// polls only when the next one is due, and would then miss the few blocks in which it can bid for an order.
const IDLE_GAPS_SECONDS: [u32; 6] = [5, 15, 7, 13, 9, 11];

#[derive(Debug, Default)]
pub(super) struct Schedule {
    seconds_since_block: u32,
    empty_blocks_in_a_row: u32,
    unsaved_blocks: u32,
    /// The blocks from the first one with a transaction that is not saved.
    blocks_with_unsaved_transactions: u32,
}

impl Schedule {
    /// Notes that a second has passed, and says whether a block is due.
    pub(super) fn next_second(&mut self, has_waiting_transaction: bool) -> bool {
        self.seconds_since_block += 1;
        if has_waiting_transaction || self.empty_blocks_in_a_row < IDLE_AFTER_BLOCKS {
            return true;
        }
        let turn = self.empty_blocks_in_a_row as usize % IDLE_GAPS_SECONDS.len();
        self.seconds_since_block >= IDLE_GAPS_SECONDS[turn]
    }

    pub(super) fn note_block(&mut self, has_transaction: bool) {
        self.seconds_since_block = 0;
        self.unsaved_blocks += 1;
        self.empty_blocks_in_a_row = if has_transaction { 0 } else { self.empty_blocks_in_a_row + 1 };
        if has_transaction || self.blocks_with_unsaved_transactions > 0 {
            self.blocks_with_unsaved_transactions += 1;
        }
    }

    /// Whether the chain should be saved now. A save delays the next block, so it waits for a pause between
    /// transactions if one comes soon.
    pub(super) fn is_save_due(&self) -> bool {
        let has_unsaved_transactions = self.blocks_with_unsaved_transactions > 0;
        let is_pause = self.empty_blocks_in_a_row > 0;
        (has_unsaved_transactions && is_pause)
            || self.blocks_with_unsaved_transactions >= MAX_BLOCKS_WITH_UNSAVED_TRANSACTIONS
            || self.unsaved_blocks >= MAX_UNSAVED_BLOCKS
    }

    pub(super) fn note_save(&mut self) {
        self.unsaved_blocks = 0;
        self.blocks_with_unsaved_transactions = 0;
    }
}
