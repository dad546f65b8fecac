//! Sends shares to other operators, which authenticate them by their signature.
//!
//! A *share* is this operator's signature of the *root*, the hash of its ranking of a block's orders. It goes to the
//! *aggregator*, the operator whose turn it is to collect the shares and submit the matches.

use std::time::Duration;

use iono_daemon::peers::{PeerResponse, Peers, is_temporary};
use iono_quorum::{ShareResult, SignedShare};
use iono_tasks::Backoff;
use tokio::time::Instant;

/// How long sending one share is retried; afterwards the next aggregator gets it.
const SEND_TIMEOUT: Duration = Duration::from_secs(15);
/// Timeout of one attempt to send a share.
pub(crate) const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
/// The waits before a share is sent again.
const RETRY: Backoff = Backoff::doubling(Duration::from_millis(100), Duration::from_secs(1));

/// Sends a share to an aggregator and retries until its turn has certainly passed. If the aggregator has computed
/// another root, it also gets our results, so that the wrong one can be proven.
pub(crate) async fn send_share(
    peers: &Peers,
    aggregator: u32,
    endpoint: &str,
    mut share: SignedShare,
    results: Vec<ShareResult>,
) {
    let end = Instant::now() + SEND_TIMEOUT;
    let mut retries = RETRY.start();
    while Instant::now() < end {
        let reason = match peers.post(endpoint, "/v1/shares", &share).await {
            Ok(PeerResponse::Taken(_)) => {
                metrics::counter!("iono_matchmaker_shares_sent_total").increment(1);
                return;
            }
            Ok(PeerResponse::Refused { error, .. }) if error == "other_root" && share.results.is_empty() => {
                share.results.clone_from(&results);
                continue;
            }
            // It may not have the block yet, or be overloaded.
            Ok(PeerResponse::Refused { status, error }) if is_temporary(status) => error,
            Ok(PeerResponse::Refused { status, error }) => {
                tracing::warn!(aggregator, %status, error, "refused our share");
                return;
            }
            Err(error) => format!("{error:#}"),
        };
        tracing::debug!(aggregator, reason, "our share was not taken yet");
        retries.wait().await;
    }
    metrics::counter!("iono_matchmaker_shares_lost_total").increment(1);
    tracing::info!(aggregator, "did not take our share; the next in turn gets it");
}
