//! The operations of `POST /v1/functions/{version}/{operation}` at a provider. docs/concepts/rounds.md lists them.

use alloy::primitives::{B256, Bytes, U256};
use iono_rounds::{Account, Call, Domain, NodeSet, Packet, Signature, Status};
use iono_runner_api::{Checkpoint, File};
use serde::{Deserialize, Serialize};

/// Nothing → [`NodeStatus`], as JSON.
pub const STATUS: &str = "status";
/// [`SignedCall`] → [`iono_rounds::Outcome`], as JSON.
pub const CALL: &str = "call";
/// [`StatementRequest`] → [`Statement`], as JSON.
pub const STATEMENT: &str = "statement";
/// [`Private`] → what its request names, in postcard's encoding.
pub const PRIVATE: &str = "private";
/// The error code for a call that needs the present version, time, epoch or cap.
pub const OUTDATED: &str = "outdated";
/// The error code for a budget that cannot pay.
pub const NO_BUDGET: &str = "no_budget";
/// The error code for a call that the node has not started, and may take in a second.
pub const BUSY: &str = "busy";

/// What a node says of itself.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct NodeStatus {
    /// Whether it can compute.
    pub is_ready: bool,
    /// Why it will not join or serve.
    pub refusal: Option<String>,
    /// What it waits for.
    pub waiting: Option<String>,
    /// Files that it lacks.
    pub missing: Vec<File>,
    /// A database's checkpoints, newest first.
    pub checkpoints: Vec<Checkpoint>,
    /// The latest calls that no transaction has ended, newest first.
    pub recent: Vec<EndedCall>,
}

/// A call that no transaction has ended.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct EndedCall {
    /// The call.
    pub call: Call,
    /// How it ended.
    pub status: Status,
    /// Nodes with a valid reveal.
    pub revealed: NodeSet,
    /// Nodes that were paid.
    pub paid: NodeSet,
    /// What the budget owes for it.
    pub price: U256,
}

/// A call over HTTP.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignedCall {
    /// The call.
    pub call: Call,
    /// Its input.
    pub input: Bytes,
    /// The most that one node gets for all calls of the account so far.
    #[serde(with = "iono_rounds::amount")]
    pub cap: u128,
    /// The caller's signature of [`Call::spend_digest`].
    pub signature: Signature,
}

/// Asks what the nodes have earned of an account.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct StatementRequest {
    /// The account.
    pub account: Account,
    /// The period for [`Statement::before`], as a number of ten-minute periods since 1970.
    #[serde(default)]
    pub before: u64,
    /// The caller's signature of [`access_digest`], to get its highest cap too.
    #[serde(default)]
    pub token: Option<Signature>,
}

/// What each node has earned of an account without a transaction, by one node's count.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Statement {
    /// The node's clock, in unix seconds.
    pub time: u64,
    /// What each node has earned in all.
    pub totals: Vec<U256>,
    /// What each node has earned by the calls before the period that was asked for.
    pub before: Vec<U256>,
    /// Only for the caller: its call with the highest cap, that cap, and its signature.
    #[serde(default)]
    pub cap: Option<(Call, U256, Signature)>,
}

/// A request of the function's owner or of another node.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Private {
    /// The sender's signature of [`access_digest`].
    pub token: Signature,
    /// The request.
    pub request: Request,
}

/// What owners and nodes ask.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum Request {
    /// A part of a file, at an offset → the bytes that the node has, as `u64`.
    Upload(File, u64, Bytes),
    /// A hash and an offset → the next part, as `Bytes`.
    Download(String, u64),
    /// The asking node has earned this much → at most that, with its signature, as `(u128, Signature)`.
    Total(Account, u128),
    /// Steps of rounds → nothing.
    Items(Vec<Item>),
}

/// What one node tells another.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum Item {
    /// A signed call, which the node passes on.
    Call(SignedCall),
    /// A packet for the round of the call with this id.
    Packet(B256, Packet),
}

/// What a sender signs to be known to one provider, which cannot use that elsewhere.
#[must_use]
pub fn access_digest(domain: &Domain, version: B256, provider: u32) -> B256 {
    domain.digest("Access(bytes32 version,uint32 provider)", &[version, U256::from(provider).into()])
}

/// The highest value that more nodes state than may lie, so at least one honest node has counted as much.
#[must_use]
pub fn vouched(nodes: usize, mut stated: Vec<U256>) -> U256 {
    stated.sort_unstable_by(|a, b| b.cmp(a));
    stated.get(iono_rounds::tolerated(nodes)).copied().unwrap_or_default()
}
