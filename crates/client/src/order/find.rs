//! Finds the order of a stored deployment. Its number can change in a re-org, and is unknown after a crash before the
//! receipt. Anyone can copy its manifest hash into an order for another provider, who would then get the secrets. So an
//! order counts only if the account owned the paying wallet when it was placed.

use std::collections::HashSet;
use std::time::Duration;

use alloy::eips::BlockId;
use alloy::primitives::{Address, U256};
use iono_bindings::{IEscrow, IOrderBook};
use iono_primitives::OrderState;

use crate::chain::{CallContext as _, Chain, topic};
use crate::error::{Error, ErrorKind, Result};
use crate::funds::wallets_of;
use crate::lease::terms::{self, log_position};
use crate::leases::order_words;
use crate::store::DeploymentRecord;

/// Number of attempts to read logs that are late, and the time between them.
const LATE_LOGS_ATTEMPTS: (u32, Duration) = (10, Duration::from_millis(500));

/// The order book at one moment.
#[derive(Debug, Clone, Copy)]
pub(super) struct Checkpoint {
    block: u64,
    /// Orders with higher numbers are in later blocks.
    order_count: u64,
}

impl Checkpoint {
    pub(super) async fn read(chain: &Chain) -> Result<Self> {
        let block = chain.block_number().await?;
        Ok(Self { block, order_count: order_count(chain, block.into()).await? })
    }

    /// Number and block of a record's order, if it was placed after this moment. The answer is `None` only if the logs
    /// show every order that the contract has counted since.
    pub(super) async fn order_since(
        self,
        chain: &Chain,
        record: &DeploymentRecord,
    ) -> Result<Option<(u64, u64)>> {
        let newest = order_count(chain, BlockId::latest()).await?;
        for _ in 0..LATE_LOGS_ATTEMPTS.0 {
            let orders = chain
                .events::<IOrderBook::OrderCreated>(chain.book.order_book, [None; 3], self.block)
                .await?;
            for (event, log) in &orders {
                let at = log_position(log);
                if event.spec.manifestHash == record.hash
                    && owner_at(chain, event.wallet.saturating_to(), at).await? == record.account
                {
                    return Ok(Some((event.order.saturating_to(), at.0)));
                }
            }
            let logged: HashSet<u64> = orders.iter().map(|(event, _)| event.order.saturating_to()).collect();
            if (self.order_count..newest).all(|before| logged.contains(&(before + 1))) {
                return Ok(None);
            }
            tokio::time::sleep(LATE_LOGS_ATTEMPTS.1).await;
        }
        let message = "cannot tell whether the order was placed: the RPC gives no logs of the newest orders";
        Err(Error::new(ErrorKind::Rpc, message)
            .hint("before you order again, run `iono deploy --resume`, best with another --rpc"))
    }
}

async fn order_count(chain: &Chain, block: BlockId) -> Result<u64> {
    let count = chain.order_book().orderCount().block(block).call().await;
    Ok(count.or_call("cannot read the number of orders")?.saturating_to())
}

/// The number of a record's order; `None` if it is in no block. The stored number is checked against the chain,
/// because a re-org may have changed it, and an update may never have been mined.
pub(super) async fn order_of(chain: &Chain, record: &DeploymentRecord) -> Result<Option<u64>> {
    if let Some(order) = record.order {
        match terms::load(chain, order).await {
            Ok(terms) => {
                if terms.manifest_hash == record.hash
                    && owner_at(chain, terms.wallet, terms.ordered_at).await? == record.account
                {
                    return Ok(Some(order));
                }
            }
            Err(failure) if failure.kind != ErrorKind::NotFound => return Err(failure),
            Err(_) if order_words(chain, order).await?.order_state() != Some(OrderState::None) => {
                return Err(behind(format!("order {order} exists, but the RPC gives no logs of it")));
            }
            Err(_) => {}
        }
    }
    for wallet in wallets_of(chain, record.account).await? {
        let topics = [None, topic(wallet), None];
        let orders = chain.all_events::<IOrderBook::OrderCreated>(chain.book.order_book, topics).await?;
        for (event, log) in orders {
            if event.spec.manifestHash == record.hash
                && owner_at(chain, wallet, log_position(&log)).await? == record.account
            {
                return Ok(Some(event.order.saturating_to()));
            }
        }
    }
    Ok(None)
}

/// Who owned a wallet at the position of a log.
async fn owner_at(chain: &Chain, wallet: u64, at: (u64, u64)) -> Result<Address> {
    // Read first, so that a transfer between both reads is among the logs.
    let present = chain.escrow().ownerOf(U256::from(wallet)).call().await;
    let present = present.or_call("cannot read the wallet's owner")?;
    if present.is_zero() {
        return Err(behind(format!("wallet {wallet} has an order, but the RPC does not know the wallet")));
    }
    let topics = [topic(wallet), None, None];
    let transfers = chain.events::<IEscrow::WalletTransferred>(chain.book.escrow, topics, at.0).await?;
    let next = transfers.iter().find(|(_, log)| log_position(log) > at);
    Ok(next.map_or(present, |(transfer, _)| transfer.from))
}

/// The error of an RPC whose state and logs disagree.
fn behind(message: String) -> Error {
    Error::new(ErrorKind::Rpc, message).hint("try again, or name another --rpc")
}
