//! What a service has cost and what it has left running. It is read from the market's books, and not from the controller
//! or the spending key, whose counting is what is tested.

use alloy::primitives::U256;
use alloy::providers::Provider as _;
use anyhow::Result;
use iono_bindings::{IEscrow, ILeaseBook, IOrderBook, LeaseWords, OrderWords};
use iono_primitives::{LeaseState, OrderState};
use iono_testkit::events;

use crate::Network;
use crate::network::DOLLAR;

/// Number of all orders that were placed in the market.
pub(super) async fn order_count(network: &Network) -> Result<u64> {
    let orders = IOrderBook::new(network.book.order_book, network.anvil.provider());
    Ok(orders.orderCount().call().await?.to())
}

/// Number of the market's open orders and of its leases that are not closed.
pub(super) async fn leases_left(network: &Network) -> Result<u64> {
    let mut left = 0;
    for order in 1..=order_count(network).await? {
        if !has_ended(network, U256::from(order)).await? {
            left += 1;
        }
    }
    Ok(left)
}

async fn has_ended(network: &Network, order: U256) -> Result<bool> {
    let chain = network.anvil.provider();
    let words = IOrderBook::new(network.book.order_book, chain).orderWords(order).call().await?;
    let state = OrderState::from_code(OrderWords::read([words.word0, words.word1]).state);
    if state != Some(OrderState::Matched) {
        return Ok(matches!(state, Some(OrderState::Cancelled | OrderState::Void)));
    }
    let words = ILeaseBook::new(network.book.lease_book, chain).leaseWords(order).call().await?;
    let state = LeaseState::from_code(LeaseWords::read([words.word0, words.word1]).state);
    Ok(state == Some(LeaseState::Closed))
}

/// The most that a wallet had spent, locked and reserved together at the end of any block, in the smallest unit of the
/// test dollar. A daily limit bounds this in a wallet that is younger than a day.
pub(super) async fn max_committed(network: &Network, wallet: u64) -> Result<U256> {
    let chain = network.anvil.provider();
    let escrow = IEscrow::new(network.book.escrow, chain);
    let wallet = U256::from(wallet);
    let token = U256::from(DOLLAR);

    let mut deposits = events::all::<IEscrow::Deposited>(chain, network.book.escrow).await?;
    deposits.retain(|mined| mined.event.wallet == wallet && mined.event.token == token);
    let mut withdrawals = events::all::<IEscrow::Withdrawn>(chain, network.book.escrow).await?;
    withdrawals.retain(|mined| mined.event.wallet == wallet && mined.event.token == token);
    let Some(first_deposit) = deposits.first() else { return Ok(U256::ZERO) };

    let mut most = U256::ZERO;
    for block in first_deposit.block..=chain.get_block_number().await? {
        let deposited: U256 =
            deposits.iter().filter(|mined| mined.block <= block).map(|mined| mined.event.amount).sum();
        let withdrawn: U256 =
            withdrawals.iter().filter(|mined| mined.block <= block).map(|mined| mined.event.amount).sum();
        let free = escrow.balanceOf(wallet, token).block(block.into()).call().await?;
        most = most.max(deposited.saturating_sub(withdrawn + free));
    }
    Ok(most)
}
