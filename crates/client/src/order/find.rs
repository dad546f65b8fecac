//! Finds the order of a stored deployment. Its number can change in a re-org, and is unknown after a crash before the
//! receipt. Anyone can copy its manifest hash into an order for another provider, who would then get the secrets. So an
//! order counts only if the account owned the paying wallet when it was placed.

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
    require_order_logs(chain).await?;
    Ok(None)
}

/// Fails unless the RPC gives the logs of the first and the newest order. Otherwise a missing log proves nothing.
async fn require_order_logs(chain: &Chain) -> Result<()> {
    let newest = order_count(chain, BlockId::latest()).await?;
    if newest == 0 {
        return Ok(());
    }
    let ends = [1, newest];
    let topics = ends.into_iter().filter_map(topic).collect();
    let logged = chain.events_of::<IOrderBook::OrderCreated>(chain.book.order_book, topics).await?;
    match ends.into_iter().find(|order| !logged.iter().any(|(event, _)| event.order == U256::from(*order))) {
        Some(order) => Err(behind(format!("order {order} exists, but the RPC gives no logs of it"))),
        None => Ok(()),
    }
}

/// The number of orders up to a block.
pub(super) async fn order_count(chain: &Chain, block: BlockId) -> Result<u64> {
    let count = chain.order_book().orderCount().block(block).call().await;
    Ok(count.or_call("cannot read the number of orders")?.saturating_to())
}

/// Who owned a wallet at the position of a log.
pub(super) async fn owner_at(chain: &Chain, wallet: u64, at: (u64, u64)) -> Result<Address> {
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
