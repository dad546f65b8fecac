//! What orders have cost that held their bidders' machines, and ended without a lease. The forfeit of any other order is a
//! part of its match fee.

use alloy::primitives::U256;
use iono_bindings::IOrderBook::forfeitOfCall;
use iono_bindings::{OrderWords, view_many};
use iono_error::{ErrorContext as _, ErrorKind, Result};

use super::ledger::{Payment, Subject, Sums};
use super::window::Window;

/// What one order has forfeited.
pub(super) struct Forfeit {
    pub(super) order: u64,
    pub(super) words: OrderWords,
    /// The forfeited amount in the smallest unit of the order's token.
    pub(super) units: U256,
}

impl Forfeit {
    /// The forfeit as a payment. It counts in the block in which the order's bidding closed, or in `head` if that block
    /// is still to come.
    pub(super) fn payment(&self, head: u64) -> Payment {
        let sums = Sums { fees: self.units, ..Sums::default() };
        Payment { block: self.words.close_block.min(head), subject: Subject::Lease(self.order), sums }
    }
}

pub(super) async fn read(window: &Window<'_>, orders: &[(u64, OrderWords)]) -> Result<Vec<Forfeit>> {
    let orders: Vec<_> = orders.iter().filter(|(_, words)| words.has_wasted_bids()).collect();
    let calls: Vec<_> = orders.iter().map(|(order, _)| forfeitOfCall { order: U256::from(*order) }).collect();
    let answers =
        view_many(&window.chain.rpc, window.chain.book.order_book, &calls, window.head.into()).await;
    let answers = answers.or_fail(ErrorKind::Rpc, "cannot read what orders have forfeited")?;
    // Markets of earlier releases lack the view, and take nothing.
    let answered = orders.into_iter().zip(answers);
    let forfeits =
        answered.filter_map(|(&(order, words), units)| Some(Forfeit { order, words, units: units? }));
    Ok(forfeits.collect())
}
