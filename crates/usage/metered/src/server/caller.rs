//! Who has sent a request.

use iono_identity::Pin;
use iono_records::PublicKey;

use crate::service_error::{Code, ServiceError};

/// The key that the client of a request has proven in its TLS handshake.
#[derive(Debug, Clone, Copy)]
pub struct Caller(pub(super) Pin);

impl Caller {
    /// Whether the client has this key.
    #[must_use]
    pub fn is(&self, key: &PublicKey) -> bool {
        Pin::of_ed25519(key.0) == self.0
    }

    /// Refuses a client that has none of these keys.
    pub fn require(&self, keys: &[PublicKey]) -> Result<(), ServiceError> {
        let is_allowed = keys.iter().any(|key| self.is(key));
        if is_allowed { Ok(()) } else { Err(Code::Forbidden.because("this key may not use the vault")) }
    }
}
