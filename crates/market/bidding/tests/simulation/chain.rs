//! The timing of a chain, as seen by a provider that is 250 ms from its endpoint.

use std::time::Duration;

#[derive(Debug, Clone, Copy)]
pub(crate) struct Chain {
    pub(crate) block_time: Duration,
    /// The default length of the bidding window on such a chain.
    pub(crate) bid_blocks: u64,
    /// What providers assume for [`iono_bidding::Conditions::reaction_blocks`].
    pub(crate) reaction_blocks: u64,
    /// The blocks from one that somebody reacts to, up to the one that has the transaction.
    pub(crate) latency_blocks: u64,
    /// A provider looks at the orders once in so many blocks.
    pub(crate) poll_blocks: u64,
}

pub(crate) const CHAINS: [Chain; 3] = [
    Chain {
        block_time: Duration::from_millis(200),
        bid_blocks: 20,
        reaction_blocks: 10,
        latency_blocks: 6,
        poll_blocks: 3,
    },
    Chain {
        block_time: Duration::from_secs(2),
        bid_blocks: 5,
        reaction_blocks: 1,
        latency_blocks: 1,
        poll_blocks: 1,
    },
    Chain {
        block_time: Duration::from_secs(12),
        bid_blocks: 2,
        reaction_blocks: 1,
        latency_blocks: 1,
        poll_blocks: 1,
    },
];

impl Chain {
    pub(crate) fn blocks_in(&self, time: Duration) -> u64 {
        time.div_duration_f64(self.block_time) as u64
    }

    pub(crate) fn time_of(&self, blocks: u64) -> Duration {
        self.block_time * blocks as u32
    }
}
