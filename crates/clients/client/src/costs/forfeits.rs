//! What orders have cost that held their bidders' machines, and ended without a lease. The forfeit of any other order is a
//! part of its match fee.

use alloy::primitives::U256;
use iono_bindings::IOrderBook::forfeitOfCall;
use iono_bindings::{OrderWords, view_many};

use super::ledger::{Payment, Subject, Sums};
use super::window::Window;
use crate::error::{ErrorContext as _, ErrorKind, Result};

/// Each forfeit counts in the block in which its order's bidding closed.
pub(super) async fn read(window: &Window<'_>, orders: &[(u64, OrderWords)]) -> Result<Vec<Payment>> {
    let orders: Vec<_> = orders.iter().filter(|(_, words)| words.has_wasted_bids()).collect();
    let calls: Vec<_> = orders.iter().map(|(order, _)| forfeitOfCall { order: U256::from(*order) }).collect();
    let answers =
        view_many(&window.chain.rpc, window.chain.book.order_book, &calls, window.head.into()).await;
    let forfeits = answers.or_fail(ErrorKind::Rpc, "cannot read what orders have forfeited")?;
    // Markets of earlier releases lack the view, and take nothing.
    let payments = orders.into_iter().zip(forfeits).filter_map(|((order, words), forfeit)| {
        let sums = Sums { fees: forfeit?, ..Sums::default() };
        Some(Payment { block: words.close_block.min(window.head), subject: Subject::Lease(*order), sums })
    });
    Ok(payments.collect())
}
