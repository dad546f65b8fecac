//! Work that is repeated with a pause in between.

use std::time::Duration;

use tokio_util::sync::CancellationToken;

/// Paces the rounds of a loop, and ends it at shutdown.
///
/// The pause lies between the end of one round and the start of the next, so slow rounds never pile up. A round that
/// has begun is not interrupted.
///
/// ```no_run
/// # use std::time::Duration;
/// # async fn collect_rent() {}
/// # async fn example(shutdown: tokio_util::sync::CancellationToken) {
/// let mut rounds = iono_tasks::Periodic::starting_now(Duration::from_secs(60)).until(&shutdown);
/// while rounds.next().await {
///     collect_rent().await;
/// }
/// # }
/// ```
#[derive(Debug)]
#[must_use]
pub struct Periodic {
    pause: Duration,
    skips_next_pause: bool,
    shutdown: CancellationToken,
}

impl Periodic {
    /// Rounds of which the first begins at once.
    pub fn starting_now(pause: Duration) -> Self {
        Self { pause, skips_next_pause: true, shutdown: CancellationToken::new() }
    }

    /// Rounds of which the first begins after one pause.
    pub fn starting_after_pause(pause: Duration) -> Self {
        Self { pause, skips_next_pause: false, shutdown: CancellationToken::new() }
    }

    /// Ends the rounds when the token is cancelled. Without a token they go on until the loop's future is dropped.
    pub fn until(self, shutdown: &CancellationToken) -> Self {
        Self { shutdown: shutdown.clone(), ..self }
    }

    /// Changes the pause before all further rounds.
    pub fn set_pause(&mut self, pause: Duration) {
        self.pause = pause;
    }

    /// Waits until the next round is due. Returns `false`, at once, when the shutdown has begun.
    #[must_use]
    pub async fn next(&mut self) -> bool {
        if self.skips_next_pause {
            self.skips_next_pause = false;
        } else {
            self.shutdown.run_until_cancelled(tokio::time::sleep(self.pause)).await;
        }
        !self.shutdown.is_cancelled()
    }
}

#[cfg(test)]
mod tests;
