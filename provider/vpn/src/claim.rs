//! Decides when the exit redeems what a pass owes, and when it closes the pass's channel. No I/O.

#[cfg(test)]
mod tests;

use alloy::primitives::U256;
use iono_usage::Channel;

use crate::record::Record;

/// Whether a pass can still come to owe more.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Stage {
    /// Redeeming costs gas, so the exit waits until so much is unredeemed.
    Running { min_redeem: U256 },
    /// The traffic has stopped and is counted. What is not redeemed before the channel closes is lost.
    Ended,
}

/// What the exit sends for a pass. It redeems before it closes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Claim {
    /// The total of the voucher to redeem, which includes what the channel has paid before.
    pub(crate) redeem: Option<U256>,
    pub(crate) close: bool,
}

/// Whether anything can be claimed from a channel.
pub(crate) fn is_claimable(record: &Record, channel: &Channel) -> bool {
    !channel.closed && record.fits(channel)
}

/// Decides on a claimable channel of a pass that owes `owed` in total.
pub(crate) fn decide(owed: U256, channel: &Channel, stage: Stage) -> Claim {
    let unredeemed = owed.saturating_sub(channel.paid);
    match stage {
        Stage::Running { min_redeem } => {
            Claim { redeem: (unredeemed >= min_redeem).then_some(owed), close: false }
        }
        Stage::Ended => Claim { redeem: (!unredeemed.is_zero()).then_some(owed), close: true },
    }
}
