//! Wins the provider's share of the traffic pool back, when that is worth the gas.
//!
//! `TrafficPool` collects a share of all payments for traffic. At the end of each *cycle* it awards that as prizes to
//! the providers on its *board*, which has room for the 100 with the most traffic. A provider's *credit* is the most
//! that it can win: what it has contributed and not won back yet.

use alloy::primitives::{Address, Bytes, U256};
use anyhow::Result;
use iono_bindings::ITrafficPool;
use iono_storage_api::FundView;

use crate::parts::Parts;

/// Takes one step towards a prize in the token of this fund.
pub(crate) async fn collect(parts: &Parts, view: &FundView) -> Result<()> {
    let Some(pool) = parts.market.transactor().await?.chain().book.traffic_pool else { return Ok(()) };
    let Some(calldata) = next_call(parts, pool, view).await? else { return Ok(()) };
    let intent = format!("pool:{}", alloy::hex::encode(&calldata));
    parts.sender.submit_again(&intent, pool, calldata).await?;
    Ok(())
}

/// A prize takes three calls: the provider enters the board, the cycle is closed, and the provider claims.
async fn next_call(parts: &Parts, pool: Address, view: &FundView) -> Result<Option<Bytes>> {
    let chain = parts.market.transactor().await?.chain();
    let pool = ITrafficPool::new(pool, &chain.rpc);
    let token = U256::from(view.token.id);
    let provider = U256::from(parts.settings.provider.0);
    let min_value = view.cents(parts.settings.min_redeem_cents);

    let standing = pool.standingOf(token, provider).call().await?;
    if standing.unclaimed >= min_value {
        return Ok(Some(pool.claim(token, provider).calldata().clone()));
    }
    if standing.credit < min_value {
        return Ok(None);
    }
    let board = pool.boardOf(token).call().await?;
    if board.iter().any(|entry| U256::from(entry.provider) == provider) {
        let close = pool.closeCycle(token);
        let is_cycle_over = close.call().await.is_ok();
        Ok(is_cycle_over.then(|| close.calldata().clone()))
    } else {
        let enter = pool.enter(token, provider);
        let has_room_on_board = enter.call().await.is_ok();
        Ok(has_room_on_board.then(|| enter.calldata().clone()))
    }
}
