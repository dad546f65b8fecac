//! Repeating what has failed, after a delay.

use std::time::Duration;

use backon::{BackoffBuilder as _, ExponentialBackoff, ExponentialBuilder, Retryable as _};
use tokio_util::sync::CancellationToken;

/// How often an operation is tried, and how long to wait between the attempts.
///
/// [`Backoff::retry`] repeats one call. A loop that has state or logs of its own takes its waits from
/// [`Backoff::start`].
///
/// ```no_run
/// # use std::io::{Error, ErrorKind};
/// # use std::time::Duration;
/// use iono_tasks::Backoff;
///
/// const RETRY: Backoff = Backoff::doubling(Duration::from_secs(1), Duration::from_secs(30)).attempts(5);
///
/// # async fn download() -> Result<Vec<u8>, Error> { Ok(Vec::new()) }
/// # async fn example() -> Result<(), Error> {
/// let bytes = RETRY.retry(download, |error| error.kind() == ErrorKind::TimedOut).await?;
/// # Ok(()) }
/// ```
#[derive(Debug, Clone, Copy)]
#[must_use]
pub struct Backoff(ExponentialBuilder);

impl Backoff {
    /// Waits the same time after every failure, without a limit on the attempts.
    pub const fn constant(delay: Duration) -> Self {
        Self::doubling(delay, delay)
    }

    /// Waits twice as long after each failure, from `first` up to `longest`, without a limit on the attempts.
    pub const fn doubling(first: Duration, longest: Duration) -> Self {
        Self(ExponentialBuilder::new().with_min_delay(first).with_max_delay(longest).without_max_times())
    }

    /// Limits the number of attempts, the first one included.
    pub const fn attempts(self, attempts: usize) -> Self {
        Self(self.0.with_max_times(attempts.saturating_sub(1)))
    }

    /// Lengthens each delay by a random 0 to 100%, so that clients that failed together do not return together.
    pub const fn with_jitter(self) -> Self {
        Self(self.0.with_jitter())
    }

    /// Calls `operation` until it succeeds.
    ///
    /// # Errors
    /// The first error that is not transient, or that of the last attempt.
    pub async fn retry<T, E, Attempt: Future<Output = Result<T, E>>>(
        self,
        operation: impl FnMut() -> Attempt,
        is_transient: impl FnMut(&E) -> bool,
    ) -> Result<T, E> {
        operation.retry(self.0).when(is_transient).await
    }

    /// Begins a series of attempts.
    pub fn start(self) -> Retries {
        Retries { delays: self.0.build(), shutdown: CancellationToken::new() }
    }
}

/// The waits that are left in one series of attempts.
#[derive(Debug)]
#[must_use]
pub struct Retries {
    delays: ExponentialBackoff,
    shutdown: CancellationToken,
}

impl Retries {
    /// Gives up when the token is cancelled.
    pub fn until(self, shutdown: &CancellationToken) -> Self {
        Self { shutdown: shutdown.clone(), ..self }
    }

    /// Waits after a failed attempt. Returns `false`, at once, when no attempt is left or the shutdown has begun.
    pub async fn wait(&mut self) -> bool {
        let Some(delay) = self.next_delay() else { return false };
        self.shutdown.run_until_cancelled(tokio::time::sleep(delay)).await;
        !self.shutdown.is_cancelled()
    }

    /// The delay after a failed attempt, for a caller that schedules the next one itself. It is `None` when no
    /// attempt is left.
    pub fn next_delay(&mut self) -> Option<Duration> {
        self.delays.next()
    }
}

#[cfg(test)]
mod tests;
