//! Funds that open orders reserve and leases lock, per wallet and token, read from the chain.

use std::collections::BTreeMap;

use alloy::primitives::U256;
use iono_bindings::{ILeaseBook, IOrderBook, LeaseWords, OrderWords};
use iono_primitives::{LeaseState, OrderState, Rate, money};

use crate::chain::{CallContext, Chain};
use crate::error::Result;
use crate::leases::{lease_words, order_words};

/// (reserved, locked) by token id, in the smallest units.
pub(crate) type Held = BTreeMap<u16, (U256, U256)>;

/// The funds held by a wallet's orders and leases.
pub(crate) async fn of_wallet(chain: &Chain, wallet: u64) -> Result<Held> {
    let mut held = Held::new();
    for order in orders_of(chain, wallet).await? {
        let words = order_words(chain, order).await?;
        if words.order_state() == Some(OrderState::Open) {
            held.entry(words.token).or_default().0 += reserve_of(&words);
        }
    }
    for lease in leases_of(chain, wallet).await? {
        let words = lease_words(chain, lease).await?;
        if words.lease_state() != Some(LeaseState::None) {
            let locked = chain
                .lease_book()
                .lockedOf(U256::from(lease))
                .call()
                .await
                .or_call("cannot read a lease's lock")?;
            held.entry(words.token).or_default().1 += locked;
        }
    }
    Ok(held)
}

/// All orders of a wallet, lowest number first.
pub(crate) async fn orders_of(chain: &Chain, wallet: u64) -> Result<Vec<u64>> {
    let count = chain.order_book().orderCount().call().await.or_call("cannot read the number of orders")?;
    let words = chain.view_each::<IOrderBook::orderWordsCall, 2>(chain.book.order_book, count).await?;
    let made = (1..).zip(words).filter(|(_, words)| OrderWords::read(*words).wallet == wallet);
    Ok(made.map(|(order, _)| order).collect())
}

/// All leases of a wallet, lowest number first.
pub(crate) async fn leases_of(chain: &Chain, wallet: u64) -> Result<Vec<u64>> {
    let count = chain.order_book().orderCount().call().await.or_call("cannot read the number of orders")?;
    let words = chain.view_each::<ILeaseBook::leaseWordsCall, 2>(chain.book.lease_book, count).await?;
    let had = (1..).zip(words).filter(|(_, words)| LeaseWords::read(*words).wallet == wallet);
    Ok(had.map(|(lease, _)| lease).collect())
}

/// The reserve of an open order: the bill for its whole duration at the highest rate, the payer's fee and the
/// match fee.
pub(crate) fn reserve_of(order: &OrderWords) -> U256 {
    let bill = lock_of(Rate(order.max_rate), u64::from(order.duration), order.decimals, order.payer_fee);
    bill + U256::from(order.match_fee)
}

/// The gross bill and the payer's fee, rounded like `Bill.lockOf` of the contracts.
pub(crate) fn lock_of(rate: Rate, seconds: u64, decimals: u8, payer_fee: u16) -> U256 {
    let gross = rate.gross(seconds, decimals);
    gross + money::payer_fee(gross, payer_fee)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn locks_round_like_the_contract() {
        let cent = Rate::from_hourly("0.01").unwrap();
        assert_eq!(lock_of(cent, 3_600, 6, 200), U256::from(10_200));
        assert_eq!(lock_of(cent, 18, 6, 200), U256::from(51), "50 and one that is exactly 2%");
        assert_eq!(lock_of(cent, 17, 6, 200), U256::from(47), "47.2 gross, 0.94 of fee are dropped");
    }
}
