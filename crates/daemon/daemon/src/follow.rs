//! The loop that gives the chain's updates to a daemon.

use std::pin::pin;
use std::time::Duration;

use anyhow::Result;
use iono_chain::{ChainError, Follower, Update};
use iono_tasks::Backoff;
use iono_telemetry::{Check, Shutdown};

/// The wait after an update has failed.
const RETRY: Backoff = Backoff::constant(Duration::from_secs(2));

/// What a daemon does with the chain's updates.
pub trait ChainHandler: Send + 'static {
    /// Whether the daemon's state follows from all logs since the deployment. If so, and the daemon follows a contract
    /// that its store has not followed before, the follower goes back to read that contract's earlier logs.
    const KEEPS_ALL_LOGS: bool = false;

    /// Calls [`Follower::commit`] and changes the daemon's state accordingly. An error fails the health check
    /// `follower`; an update that was not committed comes again.
    fn apply(&mut self, follower: &mut Follower, update: &Update) -> impl Future<Output = Result<()>> + Send;

    /// Starts what is due, after an update that reached the chain's newest block.
    fn on_head(&mut self, number: u64, timestamp: u64) -> impl Future<Output = ()> + Send;

    /// How long the daemon has no work unless a log arrives. On a fast chain the follower rests meanwhile: it delivers
    /// blocks without such a log only after this time, or after [`iono_chain::MAX_REST`] if that is shorter.
    fn idle_time(&self) -> Duration {
        Duration::ZERO
    }

    /// Waits for an event that is no update, and handles it. It is cancelled when an update comes first.
    fn handle_next_event(&mut self) -> impl Future<Output = ()> + Send {
        std::future::pending()
    }

    /// Cancels the daemon's tasks at shutdown. Open transactions remain in the sender's journal.
    fn stop(&mut self) -> impl Future<Output = ()> + Send;
}

/// Passes the chain's updates to the handler until the shutdown.
pub(crate) async fn follow(
    mut follower: Follower,
    mut handler: impl ChainHandler,
    check: Check,
    shutdown: Shutdown,
) {
    let token = shutdown.token();
    let mut retries = RETRY.start().until(&token);
    while let Some(update) = token.run_until_cancelled(next_update(&mut follower, &mut handler)).await {
        let applied = match update {
            Ok(update) => handler.apply(&mut follower, &update).await.map(|()| update),
            Err(error) => Err(error.into()),
        };
        match &applied {
            Ok(update @ Update::Blocks { to, timestamp, .. }) if update.is_caught_up() => {
                check.ok();
                handler.on_head(to.number, *timestamp).await;
                follower.allow_rest(handler.idle_time());
            }
            Ok(Update::Blocks { .. }) => check.fail(follower.backlog().to_string()),
            Ok(Update::Rollback { .. }) => {}
            Err(error) => {
                check.fail(error.to_string());
                retries.wait().await;
            }
        }
    }
    handler.stop().await;
}

/// Handles the daemon's other events until the follower has an update. The follower's future lives across those events,
/// so a flood of them cannot restart it again and again.
async fn next_update(follower: &mut Follower, handler: &mut impl ChainHandler) -> Result<Update, ChainError> {
    let mut next = pin!(follower.next());
    loop {
        tokio::select! {
            update = &mut next => return update,
            () = handler.handle_next_event() => {}
        }
    }
}
