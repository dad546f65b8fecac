//! Errors of the client.

use http::StatusCode;
use iono_identity::IdentityError;
use iono_primitives::with_causes;

use crate::ErrorBody;

/// A request failed.
#[derive(Debug, thiserror::Error)]
pub enum ClientError {
    /// The endpoint in the registry cannot be used.
    #[error("`{0}` is no host:port")]
    BadEndpoint(String),
    /// The client certificate cannot be used.
    #[error(transparent)]
    Identity(#[from] IdentityError),
    /// The provider answered with an error.
    #[error("{body}")]
    Refused {
        /// HTTP status.
        status: StatusCode,
        /// Code, reason and hint.
        body: ErrorBody,
    },
    /// No response, because of the network, a proxy, the TLS handshake or a broken connection.
    #[error("the provider at {endpoint} cannot be reached: {why}")]
    Unreachable {
        /// The provider's endpoint, as host:port.
        endpoint: String,
        /// The error with all its causes.
        why: String,
    },
    /// The server's key is not the one in the registry.
    #[error(
        "{endpoint} is not the provider: {why}; do not trust this address until the registry has this key"
    )]
    WrongServer {
        /// The provider's endpoint, as host:port.
        endpoint: String,
        /// A message with the expected pin and the server's.
        why: String,
    },
    /// The response does not match the interface.
    #[error("the provider's answer cannot be understood: {0}")]
    Malformed(String),
}

impl ClientError {
    /// The provider's error code, if it answered with an error.
    #[must_use]
    pub fn code(&self) -> Option<&str> {
        match self {
            Self::Refused { body, .. } => Some(&body.code),
            _ => None,
        }
    }

    /// Whether a retry may succeed.
    #[must_use]
    pub fn is_transient(&self) -> bool {
        match self {
            Self::Unreachable { .. } => true,
            Self::Refused { status, .. } => {
                matches!(*status, StatusCode::SERVICE_UNAVAILABLE | StatusCode::TOO_MANY_REQUESTS)
            }
            _ => false,
        }
    }

    /// Creates the error from the body of a response, or from its status when the body cannot be parsed.
    pub(super) fn refused(status: StatusCode, bytes: &[u8]) -> Self {
        let body = serde_json::from_slice(bytes).unwrap_or_else(|_| ErrorBody {
            code: "http".into(),
            message: format!("the provider answered {status} without a reason"),
            hint: String::new(),
        });
        Self::Refused { status, body }
    }

    /// Creates the error of a failed connection.
    pub(super) fn transport(endpoint: &str, error: &(dyn std::error::Error + 'static)) -> Self {
        let endpoint = endpoint.to_owned();
        match pin_mismatch(error) {
            Some(why) => Self::WrongServer { endpoint, why },
            None => Self::Unreachable { endpoint, why: with_causes(error) },
        }
    }
}

/// The message of the pin verifier, if it caused the error.
fn pin_mismatch(error: &(dyn std::error::Error + 'static)) -> Option<String> {
    let mut cause = Some(error);
    while let Some(error) = cause {
        // `source()` of an io::Error skips the error that it wraps, so that one is checked separately.
        let inner = error.downcast_ref::<std::io::Error>().and_then(std::io::Error::get_ref);
        let inner = inner.map(|inner| inner as &(dyn std::error::Error + 'static));
        for candidate in [Some(error), inner].into_iter().flatten() {
            if let Some(rustls::Error::General(why)) = candidate.downcast_ref() {
                return Some(why.clone());
            }
        }
        cause = inner.or_else(|| error.source());
    }
    None
}
