//! Tells a registry that is over its limit or down from one that refuses an image. Only a refusal is the tenant's
//! fault.

use std::time::Duration;

use http::header::RETRY_AFTER;
use http::{HeaderMap, StatusCode};

#[cfg(test)]
mod tests;

/// The longest wait that a registry can ask for. Docker Hub counts pulls over this time.
const MAX_RETRY_AFTER: Duration = Duration::from_hours(6);

/// Parts of the messages of Docker and containerd, in lower case. Neither passes on the status in another form.
const OUTAGE_MESSAGES: [&str; 17] = [
    // With the space, an image of this name does not match.
    "toomanyrequests: ",
    "too many requests",
    "http 429",
    "unexpected http status: 5",
    "500 internal server error",
    "bad gateway",
    "service unavailable",
    "gateway time",
    "connection refused",
    "connection reset",
    "network is unreachable",
    "no route to host",
    "i/o timeout",
    "handshake timeout",
    "timeout exceeded",
    "deadline exceeded",
    // This is a name server that fails. For a name that does not exist, the message is "no such host".
    "server misbehaving",
];

/// Whether an engine's message about a failed pull means that the registry is over its limit, or cannot be reached.
#[must_use]
pub fn is_outage_message(message: &str) -> bool {
    let message = message.to_ascii_lowercase();
    let was_cut_off = message.ends_with(" eof");
    was_cut_off || OUTAGE_MESSAGES.iter().any(|part| message.contains(part))
}

pub(crate) fn is_outage_status(status: StatusCode) -> bool {
    status == StatusCode::TOO_MANY_REQUESTS || status.is_server_error()
}

/// Reads the header `Retry-After`, which has a number of seconds or a date (RFC 9110, 10.2.3).
pub(crate) fn retry_after(headers: &HeaderMap, unix_now: u64) -> Option<Duration> {
    let text = headers.get(RETRY_AFTER)?.to_str().ok()?;
    let seconds = text.parse().ok().or_else(|| unix_time(text)?.checked_sub(unix_now))?;
    Some(Duration::from_secs(seconds).min(MAX_RETRY_AFTER))
}

fn unix_time(date: &str) -> Option<u64> {
    chrono::DateTime::parse_from_rfc2822(date).ok()?.timestamp().try_into().ok()
}
