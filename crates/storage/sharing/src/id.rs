//! Names of links and sites.

use std::fmt;
use std::str::FromStr;

use alloy_primitives::{B256, FixedBytes};
use iono_vault::FormatError;
use serde::{Deserialize, Serialize};

const ID_BYTES: usize = 12;

/// The id of a link or a site: a hash of the vault's id together with what tells the link or site apart in that vault.
/// So no other vault can have the same id. It is written as 24 hexadecimal digits.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Id(FixedBytes<ID_BYTES>);

impl Id {
    pub(crate) fn derive(context: &str, vault: B256, rest: &[u8]) -> Self {
        let hash = blake3::derive_key(context, &[&vault[..], rest].concat());
        Self(FixedBytes::from_slice(&hash[..ID_BYTES]))
    }
}

impl FromStr for Id {
    type Err = FormatError;

    fn from_str(text: &str) -> Result<Self, FormatError> {
        text.parse().map(Self).map_err(|_| FormatError::Invalid("an id has 24 hexadecimal digits"))
    }
}

impl fmt::Display for Id {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:x}", self.0)
    }
}

impl TryFrom<String> for Id {
    type Error = FormatError;

    fn try_from(text: String) -> Result<Self, FormatError> {
        text.parse()
    }
}

impl From<Id> for String {
    fn from(id: Id) -> Self {
        id.to_string()
    }
}
