//! Tells who may bid on an order.

use iono_words::{OrderWords, order_flags};

/// The providers to which an order is addressed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Audience {
    /// All that meet its requirements, and that no deny list names.
    Everybody,
    /// Those on its allow list.
    AllowList,
    /// The only one on its allow list, who may accept the order without an auction.
    Direct,
}

impl Audience {
    /// The audience of an order whose allow or deny list has so many providers.
    #[must_use]
    pub fn of(order: &OrderWords, listed_providers: usize) -> Self {
        if order.flags & order_flags::ALLOW_LIST == 0 {
            Self::Everybody
        } else if listed_providers == 1 {
            Self::Direct
        } else {
            Self::AllowList
        }
    }
}
