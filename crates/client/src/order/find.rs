//! Finds the order of a stored deployment. Its number can change in a re-org, and is unknown after a crash before the
//! receipt. Anyone can copy its manifest hash into an order for another provider, who would then get the secrets. So an
//! order counts only if the account owned the paying wallet when it was placed.

use std::collections::HashSet;

use alloy::primitives::{Address, B256, U256};
use iono_bindings::IEscrow;
use iono_bindings::IOrderBook::OrderCreated;
use iono_primitives::OrderState;

use crate::chain::{BlockRanges, CallContext as _, Chain, LogQuery, creation_blocks, filter, topic};
use crate::error::{Error, ErrorKind, Result};
use crate::funds::holdings::orders_of;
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
    let wallets = wallets_of(chain, record.account).await?;
    let orders = orders_of(chain, &wallets).await?;
    let blocks: BlockRanges = orders.iter().map(|(_, words)| creation_blocks(words)).collect();
    let blocks = blocks.within(&(0..=chain.block_number().await?));
    let wallets: Vec<B256> = wallets.into_iter().filter_map(topic).collect();
    let query =
        LogQuery::new(filter::<OrderCreated>(chain.book.order_book, [None; 3]).topic2(wallets), blocks);
    let logged = chain.history(&query).await?.events::<OrderCreated>()?;
    for (event, log) in &logged {
        if event.spec.manifestHash == record.hash
            && owner_at(chain, event.wallet.saturating_to(), log_position(log)).await? == record.account
        {
            return Ok(Some(event.order.saturating_to()));
        }
    }
    // Otherwise a missing log would prove nothing.
    let logged: HashSet<u64> = logged.iter().map(|(event, _)| event.order.saturating_to()).collect();
    if let Some((order, _)) = orders.iter().find(|(order, _)| !logged.contains(order)) {
        chain.forget_history(&query.filter);
        return Err(behind(format!("order {order} exists, but the RPC gives no logs of it")));
    }
    Ok(None)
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
