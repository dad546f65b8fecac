//! Requests that exceed a limit of their service's `http_options`.

use std::fmt;

use iono_primitives::LeaseId;

/// A request that the router has refused for a limit that the tenant can raise.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct LimitHit {
    /// The lease that the request was for.
    pub lease: LeaseId,
    /// The host name of the request.
    pub host: String,
    /// The limit that the request exceeded.
    pub limit: HttpLimit,
}

/// A limit with its value. Its text names the manifest's key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum HttpLimit {
    /// Bytes of a request's body.
    BodySize(u64),
    /// Milliseconds until the service answers.
    ReadTimeout(u64),
}

impl fmt::Display for HttpLimit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let key = match *self {
            Self::BodySize(bytes) => {
                write!(f, "the body is larger than the {bytes} bytes that the service allows")?;
                "max_body_size"
            }
            Self::ReadTimeout(millis) => {
                write!(f, "the service did not answer in time ({millis} ms)")?;
                "read_timeout"
            }
        };
        write!(f, "; `http_options.{key}` in its manifest raises that")
    }
}
