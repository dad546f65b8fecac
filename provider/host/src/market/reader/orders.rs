//! Reads of orders and their bids.

use alloy::primitives::U256;
use alloy::providers::DynProvider;
use iono_bindings::{BidWord, IMatchPolicy, IOrderBook, OrderWords, view_many};
use iono_primitives::OrderId;

use super::{ChainReader, ReadError};

impl ChainReader {
    fn orders(&self) -> IOrderBook::IOrderBookInstance<&DynProvider> {
        IOrderBook::new(self.address_book.order_book, &self.provider)
    }

    /// The stored bids of an order.
    ///
    /// # Errors
    /// [`ReadError`].
    pub async fn bids(&self, order: OrderId) -> Result<Vec<BidWord>, ReadError> {
        let bids = self.orders().bidsOf(order.into()).block(self.block_id()).call().await?;
        Ok(bids.into_iter().map(|bid| BidWord::read([bid])).collect())
    }

    /// The bid that would win an order now; its provider is 0 without bids.
    ///
    /// # Errors
    /// [`ReadError`], also while the seed is not available yet.
    pub async fn winner_of(&self, order: OrderId) -> Result<BidWord, ReadError> {
        Ok(BidWord::read([self.orders().winnerOf(order.into()).block(self.block_id()).call().await?.bid]))
    }

    /// Whether a provider can accept a direct order on this market. The contracts never change, so only the first call
    /// makes a request.
    ///
    /// # Errors
    /// [`ReadError`].
    pub async fn has_direct_orders(&self) -> Result<bool, ReadError> {
        let ask = || async {
            // The order book got this view in the same release as `accept`.
            let calls = [IOrderBook::forfeitOfCall { order: U256::ZERO }];
            let answers =
                view_many(&self.provider, self.address_book.order_book, &calls, self.block_id()).await?;
            Ok(answers.iter().all(Option::is_some))
        };
        self.has_direct_orders.get_or_try_init(ask).await.copied()
    }

    /// The weights of a match policy version.
    ///
    /// # Errors
    /// [`ReadError`].
    pub async fn weights(&self, policy: u16) -> Result<U256, ReadError> {
        let policies = IMatchPolicy::new(self.address_book.match_policy, &self.provider);
        Ok(policies.weightsOf(U256::from(policy)).block(self.block_id()).call().await?)
    }

    /// The id of the last order.
    ///
    /// # Errors
    /// [`ReadError`].
    pub async fn order_count(&self) -> Result<OrderId, ReadError> {
        Ok(OrderId(self.orders().orderCount().block(self.block_id()).call().await?.saturating_to()))
    }

    /// An order's packed words; their state is `None` when the order does not exist.
    ///
    /// # Errors
    /// [`ReadError`].
    pub async fn order_words(&self, order: OrderId) -> Result<OrderWords, ReadError> {
        let words = self.orders().orderWords(order.into()).block(self.block_id()).call().await?;
        Ok(OrderWords::read([words.word0, words.word1]))
    }

    /// The packed words of these orders, read with few calls.
    pub(crate) async fn many_order_words(
        &self,
        orders: &[OrderId],
    ) -> Result<Vec<(OrderId, OrderWords)>, ReadError> {
        let calls: Vec<_> =
            orders.iter().map(|order| IOrderBook::orderWordsCall { order: (*order).into() }).collect();
        let answers =
            view_many(&self.provider, self.address_book.order_book, &calls, self.block_id()).await?;
        let read = |(order, answer): (&OrderId, Option<IOrderBook::orderWordsReturn>)| {
            let words = answer.ok_or_else(|| ReadError::Contract(format!("no answer for order {order}")))?;
            Ok((*order, OrderWords::read([words.word0, words.word1])))
        };
        orders.iter().zip(answers).map(read).collect()
    }
}
