//! The address of a daemon, together with the key that it must prove.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::error::FormatError;
use crate::keys::PublicKey;

/// The longest name that DNS allows.
const MAX_HOST_BYTES: usize = 253;

/// Where a holder, an indexer or an exit listens, and its key. It is written `KEY@HOST:PORT`.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Endpoint {
    /// The only key that a client accepts there.
    pub key: PublicKey,
    address: String,
}

impl Endpoint {
    /// Returns `HOST:PORT`.
    #[must_use]
    pub fn address(&self) -> &str {
        &self.address
    }

    fn parse(text: &str) -> Option<Self> {
        let (key, address) = text.trim().split_once('@')?;
        let key = PublicKey(key.parse().ok()?);
        let (host, port) = address.rsplit_once(':')?;
        let port: u16 = port.parse().ok()?;
        is_host(host).then(|| Self { key, address: format!("{host}:{port}") })
    }
}

/// Strangers name endpoints, so a host has no character that could add a path or a user to a URL.
fn is_host(host: &str) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b".-_:[]".contains(&byte);
    (1..=MAX_HOST_BYTES).contains(&host.len()) && host.bytes().all(is_allowed)
}

impl FromStr for Endpoint {
    type Err = FormatError;

    fn from_str(text: &str) -> Result<Self, FormatError> {
        Self::parse(text).ok_or(FormatError::Invalid(
            "an endpoint is written KEY@HOST:PORT, with a key of 64 hexadecimal digits",
        ))
    }
}

impl fmt::Display for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:x}@{}", self.key.0, self.address)
    }
}

impl TryFrom<String> for Endpoint {
    type Error = FormatError;

    fn try_from(text: String) -> Result<Self, FormatError> {
        text.parse()
    }
}

impl From<Endpoint> for String {
    fn from(endpoint: Endpoint) -> Self {
        endpoint.to_string()
    }
}
