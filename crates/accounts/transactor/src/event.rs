//! Progress of an account's operations.

use std::sync::Arc;

use alloy::primitives::{Address, B256};
use iono_reader::amount::Amount;
use iono_reader::spon::Spon;
use iono_reader::whole_price::WholePrice;

/// Receives events. It runs in the operation's task and must not block.
pub(crate) type EventHandler = Arc<dyn Fn(AccountEvent) + Send + Sync>;

/// What happens while an account reads the chain or sends to it. The tenant's client words these for people.
#[derive(Debug, Clone)]
#[expect(missing_docs, reason = "each variant's text covers its fields")]
pub enum AccountEvent {
    /// The most that is about to be spent, with gas. `scope` says for what, such as `2h at 0.5 DUSD/h`.
    CostAnnounced { price: Box<WholePrice>, scope: String },
    /// A transaction has succeeded.
    Mined { step: &'static str, hash: B256, block: u64, gas: u64 },
    /// A key without ether is about to give its account the code with which a paymaster can pay its gas.
    Delegating { account: Address },
    /// A key that pays gas in a token has only enough for a few more operations.
    GasRunsLow { account: Address, held: Amount },
    /// One claim does not cover all eras of a provider.
    RewardsRemain { provider: u32 },
    /// Earnings of licenses cannot be delegated before a provider is chosen.
    EarningsWithoutProvider,
    /// One call of a proposal in words, before anything is signed.
    ProposedChange { change: String },
    /// A vote is in a block.
    Voted { votes: Spon },
    /// The status of a light node lacks its announced prices.
    AnnouncementUnreadable { reason: String },
    /// The operation waits for a lock that another operation of the same key holds.
    WaitingForTurn,
    /// Logs take many requests, and are cached as they are read.
    LongHistory,
    /// `done` of `total` blocks are read. Without a total, a contract's records are searched, and `done` is the last
    /// id.
    ReadingHistory { done: u64, total: Option<u64> },
    /// The sum of a statement of rewards, before its history is read.
    Claimable { spon: Spon },
}
