//! What events say in routine output: price, provider, URL and cost, without the workings of the chain.

#[cfg(test)]
mod tests;

use super::Event;

impl Event {
    /// The sentence without blocks, hashes, single fees and small deposits; `None` if the event tells nothing else.
    pub fn brief(&self) -> Option<String> {
        match self {
            Self::Depositing { .. } | Self::ToppingUp { .. } | Self::Mined { .. } | Self::ManifestSent => {
                None
            }
            Self::ImageNotInspected { .. } => None,
            // A price in dollars that is paid in a dollar token stays the same number.
            Self::PriceConverted { from, to } if from.rate == to.rate => None,
            // `CostAnnounced` has the total.
            Self::OrderPriced { .. } => None,
            Self::Ordered { order, .. } => Some(format!("order {order} is placed")),
            Self::Bidding { bids, .. } => Some(format!("waiting for bids ({bids} so far)")),
            Self::Matching { .. } | Self::Resolving => Some("choosing the provider".to_owned()),
            _ => Some(self.to_string()),
        }
    }
}
