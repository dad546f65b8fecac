//! The matching quorum (SP-14): the results that operators sign, the aggregation of their signature shares for
//! `MatchTaskManager`, and the proof that an operator signed a wrong result. No I/O: pure functions of the
//! contracts' logs, an order's stored words, its bids and its seed.

pub mod message;
mod pool;
mod results;
mod roster;
mod schedule;
mod set;
mod share;
mod tree;

pub use message::{Anchor, Domain, OrderResult, rank};
pub use pool::{AddOutcome, SharePool};
pub use results::{ClosedOrder, Results};
pub use roster::{Operator, Roster};
pub use schedule::{TURN_BLOCKS, aggregators, turn_at};
pub use set::{Member, OperatorSet, QuorumError};
pub use share::{ShareResult, SignedShare};
pub use tree::MerkleTree;
