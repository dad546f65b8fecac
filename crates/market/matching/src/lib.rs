//! Eligibility of providers, scores of bids and the winner of an order (SP-10 to SP-13). This is the Rust
//! implementation of `contracts/src/matching/Eligibility.sol`, of `contracts/src/matching/Score.sol` and of the bid
//! slots in `contracts/src/market/OrderBook.sol`. Differential tests compare the two.
//!
//! All functions are pure, depend on packed words and the seed only, and use integers. Scoring does not allocate.

mod bid;
pub mod eligibility;
mod score;
mod table;

pub use bid::Bid;
pub use score::{BidScore, ScoringTerms, Weights, select, ticket};
pub use table::{BidOutcome, BidTable, SLOTS, slot_of};
