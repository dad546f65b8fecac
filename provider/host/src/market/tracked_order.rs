//! An order with this host's decision and bid, and its outcome on chain.

use alloy::primitives::B256;
use iono_primitives::{LightNodeId, ProviderId, Rate};
use serde::{Deserialize, Serialize};

use super::host_id::HostId;
use crate::order::Decision;
use crate::order::Order;
use crate::pricing::gas::GasCharge;
use crate::reason::Reason;

/// An order with its bid and outcome.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TrackedOrder {
    /// The order.
    pub order: Order,
    /// The block in which the order was created.
    pub created: u64,
    /// The light node that the bid is for; 0 for the provider itself.
    #[serde(rename = "fizz", default)]
    pub light_node: LightNodeId,
    /// The decision; `None` until there is one.
    #[serde(rename = "verdict")]
    pub decision: Option<Decision>,
    /// Whether the order's bidding had closed when this host first started on its store. What the host had decided
    /// before is not known.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub predates_records: bool,
    /// The part of the bid's rate, and so of the lease's, that pays for the provider's gas; `None` if none was added.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub gas: Option<GasCharge>,
    /// State of the bid.
    pub bid: BidStage,
    /// Outcome on chain.
    pub outcome: Outcome,
}

/// State of a bid.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(tag = "stage", rename_all = "snake_case")]
pub enum BidStage {
    /// There is no bid.
    #[default]
    None,
    /// Capacity is reserved; the bid may have been sent.
    Reserved,
    /// The bid is in the order book.
    Placed,
    /// The bid was refused, displaced or given up.
    Gone {
        /// Why the bid is gone.
        reason: Reason,
    },
}

/// Outcome of an order.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(tag = "outcome", rename_all = "snake_case")]
pub enum Outcome {
    /// Not decided yet.
    #[default]
    Open,
    /// The order was matched with a bid.
    Matched {
        /// Block of the match.
        block: u64,
        /// The winner.
        provider: ProviderId,
        /// The winner's light node, or 0.
        #[serde(rename = "fizz", default)]
        light_node: LightNodeId,
        /// The winning bid's rate.
        #[serde(with = "crate::stored::rate")]
        rate: Rate,
        /// Seed of the random part of the score.
        seed: B256,
        /// Why this provider's bid lost, once it was computed.
        lost: Option<Reason>,
    },
    /// The order was cancelled or became void.
    #[serde(rename = "over")]
    Ended {
        /// The block in which the order ended.
        block: u64,
    },
    /// No event ended the order, but this provider cannot win it any more.
    Lost {
        /// Why this provider cannot win the order.
        reason: Reason,
    },
}

impl TrackedOrder {
    /// Whether this host must reserve capacity for the order: its bid may still win, or it has won.
    #[must_use]
    pub fn holds_capacity(&self, host_id: HostId) -> bool {
        let bids = matches!(self.bid, BidStage::Reserved | BidStage::Placed);
        match self.outcome {
            Outcome::Open => bids && self.light_node == host_id.light_node,
            Outcome::Matched { provider, light_node, .. } => (HostId { provider, light_node }) == host_id,
            Outcome::Ended { .. } | Outcome::Lost { .. } => false,
        }
    }

    /// Whether the order is decided for this provider.
    #[must_use]
    pub fn is_over(&self) -> bool {
        self.outcome != Outcome::Open
    }
}
