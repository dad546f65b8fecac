//! The rules by which a node refuses an outbound request, and how a caller reads of them (SS-11).

// These two suffixes are a released wire format, so never reword them. A node's relay sends its verdict to the runner
// as text (`wire::ConnectResult`), and the runner recognizes the broken rule by the end of that text. The node and the
// runner in its lease can be of different releases. Only this file writes and decodes the suffixes.
const UNDECLARED: &str = "is not among the function's hosts; declare it there";
const RATE_LIMIT: &str = "requests a minute; send fewer";

/// The relay's verdict on a host that the function has not declared. `entry` is what its `hosts` would need.
pub(crate) fn undeclared_verdict(entry: &str) -> String {
    format!("{entry} {UNDECLARED}")
}

/// The relay's verdict on a connection beyond the function's rate limit.
pub(crate) fn rate_limit_verdict(per_minute: u32) -> String {
    format!("the function is at its limit of {per_minute} {RATE_LIMIT}")
}

/// The rule that a request has broken. Nodes have to agree on a call's error, so the texts have nothing that differs
/// between them, such as a provider's limit. If a call breaks several rules, its error names the first in this list.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, thiserror::Error)]
pub enum EgressError {
    /// The definition does not list the host.
    #[error("undeclared_host: the function asked a host that is not among its `hosts`")]
    UndeclaredHost,
    /// The runner cannot hold a body until it has chosen its key.
    #[error("write_too_long: writes above 4 MiB need an Idempotency-Key of their own")]
    WriteTooLong,
    /// The last minute has had too many requests.
    #[error("outbound_limit: the function is at its limit of outbound requests; call again in a minute")]
    RateLimit,
    /// The call has made too many requests.
    #[error("too_many_requests: a call may make 1,000 outbound requests")]
    TooManyRequests,
}

impl EgressError {
    /// The rule behind a relay's verdict; `None` if the relay has only failed to connect.
    #[must_use]
    pub fn of_verdict(text: &str) -> Option<Self> {
        if text.ends_with(UNDECLARED) {
            Some(Self::UndeclaredHost)
        } else if text.ends_with(RATE_LIMIT) {
            Some(Self::RateLimit)
        } else {
            None
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn verdicts_keep_their_released_text() {
        let undeclared = "example.com is not among the function's hosts; declare it there";
        assert_eq!(undeclared_verdict("example.com"), undeclared);
        assert_eq!(EgressError::of_verdict(undeclared), Some(EgressError::UndeclaredHost));

        let rate_limit = "the function is at its limit of 10 requests a minute; send fewer";
        assert_eq!(rate_limit_verdict(10), rate_limit);
        assert_eq!(EgressError::of_verdict(rate_limit), Some(EgressError::RateLimit));

        assert_eq!(EgressError::of_verdict("cannot connect to example.com:443: timed out"), None);
    }
}
