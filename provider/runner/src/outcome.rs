//! Limits, answers and refusals, as all engines share them.

use std::time::Duration;

use iono_runner_api::{CallResponse, Failure, Setup};

/// Most bytes of a function's own error message.
pub(crate) const MAX_MESSAGE_BYTES: usize = 1_024;
/// So many bytes of a message are read, which leaves the character at the limit whole.
pub(crate) const READ_MESSAGE_BYTES: usize = MAX_MESSAGE_BYTES + 4;
/// A unit of time is about a millisecond.
const UNITS_PER_SECOND: u32 = 1_000;

/// The end of a call, without its usage.
pub(crate) type Output = Result<Vec<u8>, Failure>;

/// What a call may use.
#[derive(Clone, Copy)]
pub(crate) struct Limits {
    pub(crate) time: Duration,
    pub(crate) units: u32,
    pub(crate) memory_bytes: u64,
}

impl Limits {
    pub(crate) fn of(setup: &Setup) -> Self {
        Self {
            time: Duration::from_secs(setup.seconds.into()),
            units: setup.seconds * UNITS_PER_SECOND,
            memory_bytes: u64::from(setup.memory_mib) << 20,
        }
    }

    /// The response for a call's output and usage. A timeout costs all units, so that it is the same on nodes that got
    /// further or less far.
    pub(crate) fn answer(&self, output: Output, units: u64, requests: u32) -> CallResponse {
        let units = match output {
            Err(Failure::Timeout) => self.units,
            _ => u32::try_from(units).unwrap_or(u32::MAX).clamp(1, self.units),
        };
        CallResponse { output, units, requests }
    }
}

/// A function's own error, from the start of a text.
pub(crate) fn error(text: impl AsRef<[u8]>) -> Failure {
    let text = text.as_ref();
    let text = String::from_utf8_lossy(&text[..text.len().min(READ_MESSAGE_BYTES)]);
    Failure::Error(text[..text.floor_char_boundary(MAX_MESSAGE_BYTES)].into())
}

/// Runs work that blocks. It goes on if the caller stops waiting.
pub(crate) async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> anyhow::Result<T> + Send + 'static,
) -> anyhow::Result<T> {
    tokio::task::spawn_blocking(work).await?
}
