//! The logs of leases between other parties, from their orders to their confirmations.

use std::ops::Range;

use alloy::primitives::{Address, B256, Log, U256};
use alloy::sol_types::SolEvent;
use anyhow::Result;
use iono_bindings::ILeaseBook::{LeaseConfirmed, LeaseCreated};
use iono_bindings::IOrderBook::{BidPlaced, OrderCreated, OrderMatched};
use iono_bindings::{AddressBook, BidWord, LeaseWords, OrderWords, Spec, order_flags};
use iono_primitives::{Group, LeaseState, OrderState, Resources};
use iono_testkit::Devnet;

use crate::network::DOLLAR;

/// The blocks after its order in which a lease takes each step.
const BID_DELAY: u64 = 1;
const CLOSE_DELAY: u64 = 2;
const MATCH_DELAY: u64 = 3;
const CONFIRMATION_DELAY: u64 = 4;
/// Blocks that are left free before the first order, so that no daemon has read one without its logs.
const START_DELAY: u64 = 5;

/// A provider and an escrow account that the chain does not have.
const PROVIDER: u32 = 1_000;
const WALLET: u64 = 1_000;
/// No real provider works for this rate, so each decides on an order and then leaves it alone.
const RATE: u128 = 1;
/// No lease ends during a replay, so a matchmaker has to remember all.
const DURATION_SECONDS: u32 = 7 * 86_400;

/// Leases that are numbered from 1, of which the same number is ordered in each block.
#[derive(Debug, Clone)]
pub struct ReplayedLeases {
    book: AddressBook,
    count: u64,
    per_block: u64,
    first_block: u64,
    /// In unix seconds.
    end: u64,
}

impl ReplayedLeases {
    /// Leases that begin a few blocks from now. Real orders get the numbers after theirs.
    ///
    /// # Errors
    /// When the chain does not answer.
    pub async fn starting_soon(devnet: &Devnet, count: u64, per_block: u64) -> Result<Self> {
        devnet.skip_orders(count).await?;
        let end = devnet.anvil.now().await? + u64::from(DURATION_SECONDS);
        let first_block = devnet.anvil.head().await? + START_DELAY;
        Ok(Self { book: devnet.book.clone(), count, per_block, first_block, end })
    }

    /// The block of the last confirmation.
    #[must_use]
    pub fn last_block(&self) -> u64 {
        self.first_block + (self.count - 1) / self.per_block + CONFIRMATION_DELAY
    }

    pub(super) fn logs_in(&self, block: u64) -> Vec<Log> {
        let order_book = self.book.order_book;
        let lease_book = self.book.lease_book;
        let provider = U256::from(PROVIDER);
        let [bid] = BidWord { provider: PROVIDER, rate: RATE, ..BidWord::default() }.packed();
        let mut logs = Vec::new();
        for order in self.ordered_before(block, 0).map(U256::from) {
            logs.push(log(order_book, &order_created(order, block)));
        }
        for order in self.ordered_before(block, BID_DELAY).map(U256::from) {
            logs.push(log(order_book, &BidPlaced { order, provider, bid, replaced: U256::ZERO }));
        }
        for order in self.ordered_before(block, MATCH_DELAY).map(U256::from) {
            let matched = OrderMatched { order, provider, bid, seed: B256::ZERO, keeper: Address::ZERO };
            logs.push(log(order_book, &matched));
            logs.push(log(lease_book, &self.lease_created(order)));
        }
        let end = U256::from(self.end);
        let start = end - U256::from(DURATION_SECONDS);
        for lease in self.ordered_before(block, CONFIRMATION_DELAY).map(U256::from) {
            logs.push(log(lease_book, &LeaseConfirmed { lease, provider, start, end }));
        }
        logs
    }

    /// The orders of the block that is `delay` blocks before this one.
    fn ordered_before(&self, block: u64, delay: u64) -> Range<u64> {
        let Some(earlier_blocks) = block.checked_sub(self.first_block + delay) else { return 0..0 };
        let first = earlier_blocks * self.per_block + 1;
        first..(first + self.per_block).min(self.count + 1)
    }

    fn lease_created(&self, lease: U256) -> LeaseCreated {
        let words = LeaseWords {
            wallet: WALLET,
            token: DOLLAR,
            provider: PROVIDER,
            duration: DURATION_SECONDS,
            rate: RATE,
            end: self.end - 1,
            state: LeaseState::Pending.code(),
            ..LeaseWords::default()
        };
        let [word0, word1] = words.packed();
        LeaseCreated { lease, wallet: U256::from(WALLET), provider: U256::from(PROVIDER), word0, word1 }
    }
}

fn order_created(order: U256, block: u64) -> OrderCreated {
    let words = OrderWords {
        wallet: WALLET,
        token: DOLLAR,
        close_block: block + CLOSE_DELAY,
        duration: DURATION_SECONDS,
        state: OrderState::Open.code(),
        decimals: 6,
        flags: order_flags::PROVIDER,
        units: 1,
        max_rate: RATE,
        ..OrderWords::default()
    };
    let [word0, word1] = words.packed();
    let resources = Resources { cpu: 250, memory: 64, storage: 128, ..Resources::default() };
    let group = Group { count: 1, cpu: 250, memory: 64, ephemeral: 128, ..Group::default() };
    let spec = Spec {
        resources: resources.packed(),
        manifestHash: order.into(),
        providers: U256::ZERO,
        groups: Group::encode(&[group]).into(),
    };
    OrderCreated { order, wallet: U256::from(WALLET), word0, word1, spec }
}

fn log(contract: Address, event: &impl SolEvent) -> Log {
    Log { address: contract, data: event.encode_log_data() }
}
