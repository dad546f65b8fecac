//! The earnings that anybody may ask for. However often they ask, the daemon does the work at a fixed rate.

use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::Result;
use iono_lease_api::ProviderEarnings;
use tokio::sync::Mutex;

/// For how long an answer is repeated. That holds for a failure too, which may have cost requests to the RPC.
const ANSWER_LIFE: Duration = Duration::from_secs(10);

struct CachedResponse {
    at: Instant,
    earnings: Option<ProviderEarnings>,
}

/// The cached answer to the last request for the earnings.
#[derive(Default)]
pub(crate) struct PublishedEarnings(Arc<Mutex<Option<CachedResponse>>>);

impl PublishedEarnings {
    /// The last answer if it is recent, and otherwise that of `add_up`. `None` stands for a failure.
    pub(crate) async fn get(
        &self,
        add_up: impl Future<Output = Result<ProviderEarnings>> + Send + 'static,
    ) -> Option<ProviderEarnings> {
        let mut last = Arc::clone(&self.0).lock_owned().await;
        if let Some(answer) = last.as_ref().filter(|answer| answer.at.elapsed() < ANSWER_LIFE) {
            return answer.earnings.clone();
        }
        // In a task of its own, since a caller that hangs up could otherwise have the work begun again and again.
        let work = tokio::spawn(async move {
            let earnings = add_up.await;
            // The cause may name the owner's files or RPC, so only the log has it.
            let earnings =
                earnings.inspect_err(|error| tracing::warn!(%error, "the earnings cannot be added up")).ok();
            *last = Some(CachedResponse { at: Instant::now(), earnings: earnings.clone() });
            earnings
        });
        work.await.ok().flatten()
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;

    use super::*;

    async fn succeed() -> Result<ProviderEarnings> {
        Ok(ProviderEarnings::default())
    }

    async fn fail() -> Result<ProviderEarnings> {
        anyhow::bail!("the store is locked")
    }

    #[tokio::test]
    async fn a_failure_is_not_tried_again_for_each_caller() {
        let published = PublishedEarnings::default();
        assert_eq!(published.get(fail()).await, None);
        assert_eq!(published.get(succeed()).await, None);
    }

    #[tokio::test]
    async fn the_work_for_a_caller_that_hangs_up_serves_the_next_one() {
        let published = PublishedEarnings::default();
        assert_eq!(published.get(succeed()).now_or_never(), None);
        assert_eq!(published.get(fail()).await, Some(ProviderEarnings::default()));
    }
}
