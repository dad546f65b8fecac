//! How slowly the other side may send. A fixed time limit would either end large transfers on slow lines, or let a
//! peer that sends next to nothing hold a connection for long. So a limit grows with the bytes that have arrived.

use std::time::Duration;

use tokio::time::Instant;

#[cfg(test)]
mod tests;

/// The time that any request or answer may take, besides the time for its bytes.
pub const PEER_TIMEOUT: Duration = Duration::from_secs(15);
const MIN_BYTES_PER_SECOND: usize = 16 << 10;

/// Returns the time that `bytes` take at the lowest accepted speed, in whole seconds.
pub(crate) fn transfer_time(bytes: usize) -> Duration {
    Duration::from_secs((bytes / MIN_BYTES_PER_SECOND) as u64)
}

/// Returns the time until which a server waits for the next chunk of a request's body.
pub(crate) fn request_deadline(started: Instant, received_bytes: usize) -> Instant {
    started + PEER_TIMEOUT + transfer_time(received_bytes)
}

/// Returns the time until which a client waits for the next chunk of an answer. A fast start earns a server no long
/// pause, since the client could be asking another server meanwhile.
pub(crate) fn answer_deadline(started: Instant, received_bytes: usize, now: Instant) -> Instant {
    request_deadline(started, received_bytes).min(now + PEER_TIMEOUT)
}
