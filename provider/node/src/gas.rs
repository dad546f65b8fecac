//! What transactions cost on this chain. This provider stops bidding when its hot key cannot pay for another lease.

use std::sync::Arc;
use std::time::{Duration, Instant};

use alloy::primitives::{Address, U256};
use alloy::providers::Provider as _;
use iono_bindings::IERC20;
use iono_chain::{Sender, l1_fee};
use iono_host::market::reader::{ChainReader, ReadError};
use iono_host::node::HostNode;
use tokio_util::sync::CancellationToken;

/// Least time and blocks between two reads of the prices.
const PRICE_INTERVAL: (Duration, u32) = (Duration::from_secs(60), 150);
/// Interval of the check while the balance is too low.
const SHORTAGE_INTERVAL: Duration = Duration::from_secs(10);
/// Interval of the check until it has succeeded once.
const STARTUP_INTERVAL: Duration = Duration::from_millis(200);

/// The most that some transactions do. It is not in gas, since chains and their upgrades price storage differently.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Work {
    /// As a multiple of a transaction that fills one new storage slot.
    writes: u64,
    transactions: u64,
    /// Of each transaction.
    bytes: usize,
}

impl Work {
    /// Bid, confirmation, close, settlement and cash-out, with as much again as a margin.
    const LEASE: Self = Self { writes: 11, transactions: 5, bytes: 250 };
    /// The transactions of a command, such as a registration with its stake.
    pub(crate) const COMMAND: Self = Self { writes: 22, transactions: 3, bytes: 1_000 };

    /// Wei that it may cost an account now, with a rollup's fees for L1.
    pub(crate) async fn cost(self, reader: &ChainReader, account: Address) -> Result<U256, ReadError> {
        let chain = reader.provider();
        // Nobody has an allowance for their own tokens, so this fills a new slot. It is never sent.
        let token = IERC20::new(reader.address_book().spon, chain);
        let write = token.approve(account, U256::ONE).from(account);
        let (gas, price, l1) =
            tokio::join!(write.estimate_gas(), chain.get_gas_price(), l1_fee(chain, self.bytes));
        let execution = U256::from(gas?) * U256::from(self.writes) * U256::from(price?);
        Ok(execution.saturating_add(l1?.saturating_mul(U256::from(self.transactions))))
    }
}

/// Stops bids while the balance is too low for a lease, until the token is cancelled. The sender's `gas` health check
/// has a threshold of its own.
pub async fn run(node: Arc<HostNode>, sender: Sender, token: CancellationToken) {
    let mut balances = sender.balance();
    let mut check = Check { node, hot_key: sender.address(), lease_cost: None };
    let (mut balance, mut after_error) = (None, STARTUP_INTERVAL);
    loop {
        let wait = match check.run(balance).await {
            Ok(is_enough) => {
                after_error = SHORTAGE_INTERVAL;
                if is_enough { check.price_interval() } else { SHORTAGE_INTERVAL }
            }
            Err(error) => {
                tracing::debug!(%error, "the hot key's balance or the price of gas cannot be read");
                after_error
            }
        };
        balance = tokio::select! {
            () = tokio::time::sleep(wait) => None,
            Ok(()) = balances.changed() => Some(*balances.borrow_and_update()),
            () = token.cancelled() => return,
        };
    }
}

struct Check {
    node: Arc<HostNode>,
    hot_key: Address,
    /// With the time when it was read; `None` while the balance is too low, since prices may fall.
    lease_cost: Option<(U256, Instant)>,
}

impl Check {
    fn price_interval(&self) -> Duration {
        self.node.reader.interval(PRICE_INTERVAL)
    }

    /// Whether the balance is enough. It is read unless the sender has just done so.
    async fn run(&mut self, balance: Option<U256>) -> Result<bool, ReadError> {
        let reader = &self.node.reader;
        let (needed, read_at) = match self.lease_cost.filter(|(_, at)| at.elapsed() < self.price_interval()) {
            Some(known) => known,
            None => (Work::LEASE.cost(reader, self.hot_key).await?, Instant::now()),
        };
        let balance = match balance {
            Some(balance) => balance,
            None => reader.native_balance(self.hot_key).await?,
        };
        let is_enough = balance >= needed;
        self.lease_cost = is_enough.then_some((needed, read_at));
        let short =
            || format!("the hot key holds {balance} wei, a lease may take {needed} wei of gas; send it some");
        self.node.change_view(|view| view.send_blocker = (!is_enough).then(short));
        Ok(is_enough)
    }
}
