//! The rules by which a node refuses an outbound request, and how a caller reads of them (SS-11).

/// The relay sends its verdict as text. The runner knows the rule by these ends of that text.
pub(crate) const UNDECLARED: &str = "is not among the function's hosts; declare it there";
pub(crate) const RATE_LIMIT: &str = "requests a minute; send fewer";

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
