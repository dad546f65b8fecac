//! Moves the checkpoints of price feeds. A checkpoint is a token's price that the contract has stored, and the contract
//! lets the feed's price differ from it by only one step, a factor of 1.4. So the checkpoint has to follow when the
//! real price drifts. Anybody may move it, once a day.

use std::sync::Arc;
use std::time::Duration;

use alloy::primitives::U256;
use iono_bindings::{FeedReading, IPriceFeeds};
use iono_chain::Sender;
use iono_host::node::HostNode;
use iono_tasks::Periodic;
use iono_time::Timestamp;
use tokio_util::sync::CancellationToken;

use crate::transactor::send_again;

/// Interval at which the checkpoints of the price feeds are checked. One transaction serves the whole market. Providers
/// look seldom, so that few of them send it in the same block.
const INTERVAL: Duration = Duration::from_hours(1);
/// The interval until the daemon knows the feeds and can send.
const STARTUP_INTERVAL: Duration = Duration::from_secs(2);
/// The drift of a feed, in percent, from which its checkpoint is renewed. The checkpoint is also the price during a
/// feed's outage, so it follows long before a step is used up.
const MIN_DRIFT_PERCENT: u128 = 5;

/// Keeps the checkpoints of the price feeds current until the token is cancelled.
pub(crate) async fn run(node: Arc<HostNode>, sender: Sender, token: CancellationToken) {
    let contract = node.reader.address_book().payment_tokens;
    let mut rounds = Periodic::starting_now(STARTUP_INTERVAL).until(&token);
    while rounds.next().await {
        let view = node.view();
        if !view.caught_up || view.tokens.is_empty() || view.send_blocker.is_some() {
            continue;
        }
        rounds.set_pause(INTERVAL);
        for (id, feed) in view.feeds.by_token {
            if feed.answer.is_zero() {
                tracing::warn!(token = id, "a price feed has no recent answer, so bids use its checkpoint");
            }
            if !is_due(&feed, view.head.time()) {
                continue;
            }
            let call = IPriceFeeds::moveCheckpointCall { token: U256::from(id) };
            if let Err(error) = send_again(&sender, &format!("feed-checkpoint:{id}"), contract, call).await {
                tracing::info!(token = id, %error, "a price feed's checkpoint was not moved");
            }
        }
    }
}

fn is_due(feed: &FeedReading, now: Timestamp) -> bool {
    let checkpoint: u128 = feed.checkpoint.to();
    let drift = checkpoint.abs_diff(feed.price.to());
    let may_move_from = Timestamp::from_secs(feed.checkpointFrom.to());
    now >= may_move_from && drift * 100 >= checkpoint * MIN_DRIFT_PERCENT
}

#[cfg(test)]
mod tests {
    use alloy::primitives::aliases::{U40, U80};

    use super::*;
    use crate::test_times::at;

    #[test]
    fn a_feeds_checkpoint_moves_once_it_may_and_the_price_has_drifted() {
        for (price, now, expected) in
            [(105, 7, true), (95, 7, true), (104, 7, false), (96, 7, false), (140, 6, false)]
        {
            let feed = FeedReading {
                price: U80::from(price),
                checkpoint: U80::from(100),
                checkpointFrom: U40::from(7),
                ..FeedReading::default()
            };
            assert_eq!(is_due(&feed, at(now)), expected, "{price} at {now}");
        }
    }
}
