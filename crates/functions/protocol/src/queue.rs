//! What a node says of its queue of triggers. It extends the operation [`crate::wire::STATUS`].
//!
//! A *trigger* is a call that no caller makes: a tick of a schedule, a log, or a random draw, which is also called an
//! audit. Each node finds the triggers by itself, and keeps them in its queue until they have a result or are dropped.

use std::collections::BTreeSet;
use std::fmt;

use alloy::primitives::B256;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::wire::NodeStatus;

/// The most triggers that one request asks about.
pub const MAX_ASKED: usize = 512;

/// What a node asks a peer. Nodes without a queue ignore it.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct StatusRequest {
    /// The nonces of triggers that are open at the asking node.
    pub triggers: Vec<B256>,
}

/// A node's whole answer.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct StatusWithQueue {
    /// The part of the status that nodes of every release send.
    #[serde(flatten)]
    pub status: NodeStatus,
    /// The node's queue of triggers; `None` if its release has no queue.
    pub queue: Option<QueueReport>,
}

/// A function's queue at one node.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct QueueReport {
    /// The number of triggers that wait or run.
    pub open: u64,
    /// When the oldest open trigger fired, in unix seconds.
    pub oldest_at: Option<u64>,
    /// The block in which the oldest open trigger fired.
    pub oldest_block: Option<u64>,
    /// Whether the node may still take over triggers by logs that were waiting at the nodes of an earlier version.
    pub is_taking_over: bool,
    /// Why the next trigger does not start.
    pub obstacle: Option<String>,
    /// What the node has dropped.
    pub dropped: Vec<DroppedTriggers>,
    /// The last block that the node has searched for triggers.
    pub searched_block: u64,
    /// The unix time before which the node knows of no trigger.
    pub searched_since: u64,
    /// Those triggers of the request that wait or run at this node too.
    pub open_of_asked: BTreeSet<B256>,
    /// The triggers of the request whose delivery the node has seen so recently that a re-org may undo it.
    pub delivered_of_asked: BTreeSet<B256>,
}

/// The triggers that were dropped for one reason.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DroppedTriggers {
    /// Why the triggers were dropped.
    #[schemars(with = "String")]
    pub reason: DropReason,
    /// The number of triggers that were dropped for this reason.
    pub count: u64,
    /// When the last of these triggers was dropped, in unix seconds.
    pub last_at: u64,
}

/// Why a trigger gets no result.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum DropReason {
    /// The trigger has waited for a day, or as an audit for some minutes.
    WaitedTooLong,
    /// The trigger is a late tick, and its schedule has a later one.
    Overtaken,
    /// The queue had no room.
    QueueFull,
    /// The trigger is a log that does not fit into an input.
    TooLong,
    /// Several results for the trigger have missed their deadlines.
    Undeliverable,
    /// The function is closed, or its new version lacks the trigger.
    Removed,
    /// No quorum of the nodes has the trigger.
    TooFewNodes,
    /// A later release knows the reason.
    #[serde(other)]
    Unknown,
}

impl fmt::Display for DropReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::WaitedTooLong => "it has waited too long",
            Self::Overtaken => "a later tick has taken its place",
            Self::QueueFull => "the queue was full",
            Self::TooLong => "the log does not fit into 8 KiB",
            Self::Undeliverable => "five results have missed their deadlines",
            Self::Removed => "the function was closed, or no longer has the trigger",
            Self::TooFewNodes => "too few nodes had it in their queues",
            Self::Unknown => "this release does not know the reason",
        })
    }
}
