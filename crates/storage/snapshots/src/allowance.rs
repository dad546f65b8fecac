//! Limits the size and the slowness of the tar archive in which a lease's volumes come from a provider, or go back to
//! one. The tenant pays for each stored byte, and its workload may stand still during the copy.

use std::pin::pin;
use std::time::Duration;

use futures::{Stream, StreamExt as _};
use iono_client::size::format_bytes;
use iono_client::{Error, ErrorKind, Result};
use iono_time::MINUTE;
use tokio::time::{Instant, sleep, timeout};

/// How many times the size of its volumes an archive may have. The headers of many small files can make an archive
/// larger than its volumes.
const MAX_ARCHIVE_MULTIPLE: u64 = 2;
/// Longest pause in the copy of an archive. A cluster may take three minutes to attach a volume.
pub(crate) const MAX_PAUSE: Duration = Duration::from_secs(5 * MINUTE);
/// After the last piece of a restore, the provider writes what it has in memory to its disk. That may take this many
/// times the longest pause.
const FLUSH_PAUSES: u32 = 2;
const MIN_BYTES_PER_SECOND: f64 = 100_000.0;

/// What is left for the rest of an archive.
#[derive(Debug)]
pub(crate) struct Allowance {
    volume_bytes: u64,
    received_bytes: u64,
    idle_timeout: Duration,
}

impl Allowance {
    pub(crate) fn for_volumes(volume_bytes: u64) -> Self {
        Self { volume_bytes, received_bytes: 0, idle_timeout: MAX_PAUSE }
    }

    /// How long the next piece may take.
    pub(crate) fn idle_timeout(&self) -> Duration {
        self.idle_timeout
    }

    /// Counts a piece.
    pub(crate) fn count(&mut self, bytes: u64, waited: Duration) -> Result<()> {
        self.idle_timeout = MAX_PAUSE.min(idle_timeout_after(self.idle_timeout, bytes, waited));
        self.received_bytes += bytes;
        if self.received_bytes > self.volume_bytes.saturating_mul(MAX_ARCHIVE_MULTIPLE) {
            let why = format!(
                "the provider sends far more than the {} of the volumes",
                format_bytes(self.volume_bytes)
            );
            return Err(
                Error::new(ErrorKind::Provider, why).hint("sparse files count with their full length")
            );
        }
        Ok(())
    }
}

/// Waits until an upload is so slow that it has to be given up. `piece_bytes` yields the size of each piece that the
/// provider takes.
pub(crate) async fn until_stalled(piece_bytes: impl Stream<Item = u64>, max_pause: Duration) {
    let mut piece_bytes = pin!(piece_bytes);
    let mut idle_timeout = max_pause;
    loop {
        let asked = Instant::now();
        match timeout(idle_timeout, piece_bytes.next()).await {
            Ok(Some(bytes)) => {
                idle_timeout = max_pause.min(idle_timeout_after(idle_timeout, bytes, asked.elapsed()))
            }
            Ok(None) => return sleep(max_pause * FLUSH_PAUSES).await,
            Err(_) => return,
        }
    }
}

/// The idle timeout after a piece. The wait for the piece is subtracted, and each 100 kB adds a second. So a provider
/// that keeps sending more slowly than that times out, just as a silent one does.
fn idle_timeout_after(idle_timeout: Duration, bytes: u64, waited: Duration) -> Duration {
    idle_timeout.saturating_sub(waited) + time_for(bytes)
}

pub(crate) fn too_slow() -> Error {
    Error::new(ErrorKind::Timeout, "the copy of the volumes stands still, or has less than 100 kB a second")
        .hint("try again, from a machine with a faster link if you have one")
}

fn time_for(bytes: u64) -> Duration {
    Duration::from_secs_f64(bytes as f64 / MIN_BYTES_PER_SECOND)
}

#[cfg(test)]
mod tests {
    use futures::stream;

    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    #[tokio::test]
    async fn a_restore_that_stands_still_is_given_up_however_large_it_is() {
        let max_pause = Duration::from_millis(10);
        let terabyte = || stream::iter([1_000_000_000_u64; 1_000]);
        let hangs_midway = terabyte().chain(stream::pending()).boxed();
        let is_never_confirmed = terabyte().boxed();
        for piece_bytes in [hangs_midway, is_never_confirmed] {
            timeout(Duration::from_secs(MINUTE), until_stalled(piece_bytes, max_pause)).await.unwrap();
        }
    }

    #[test]
    fn a_provider_that_sends_without_end_is_cut_off() {
        let mut allowance = Allowance::for_volumes(10 << 20);
        assert_eq!((0..100).take_while(|_| allowance.count(1 << 20, SECOND).is_ok()).count(), 20);
    }

    #[test]
    fn a_trickle_ends_also_after_a_fast_beginning_and_a_slow_link_does_not() {
        for (bytes_per_second, is_given_up) in [(1, true), (40_000, true), (100_000, false)] {
            let mut allowance = Allowance::for_volumes(1 << 40);
            allowance.count(1 << 39, SECOND).unwrap();
            (0..10 * MINUTE).for_each(|_| allowance.count(bytes_per_second, SECOND).unwrap());
            assert_eq!(allowance.idle_timeout() < SECOND, is_given_up, "{bytes_per_second}");
        }
    }
}
