//! API keys. Only their hashes are stored, so neither a service's files nor its controller can reveal one.

use std::fmt;

use aws_lc_rs::constant_time::verify_slices_are_equal;
use aws_lc_rs::digest::{SHA256, SHA256_OUTPUT_LEN, digest};
use http::HeaderMap;
use http::header::AUTHORIZATION;
use serde::{Deserialize, Serialize};

/// Makes a new API key. It has 256 random bits, so a fast hash protects it well enough.
#[must_use]
pub fn generate_api_key() -> String {
    format!("iono-{}", hex::encode(rand::random::<[u8; 32]>()))
}

/// The SHA-256 hash of an API key. Its text is hexadecimal.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct KeyHash([u8; SHA256_OUTPUT_LEN]);

impl KeyHash {
    /// The hash of this key.
    #[must_use]
    pub fn of(key: &str) -> Self {
        let mut hash = [0; SHA256_OUTPUT_LEN];
        hash.copy_from_slice(digest(&SHA256, key.as_bytes()).as_ref());
        Self(hash)
    }
}

impl fmt::Display for KeyHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&hex::encode(self.0))
    }
}

impl From<KeyHash> for String {
    fn from(hash: KeyHash) -> Self {
        hash.to_string()
    }
}

impl TryFrom<String> for KeyHash {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        let mut hash = [0; SHA256_OUTPUT_LEN];
        hex::decode_to_slice(text, &mut hash)
            .map_err(|_| "the hash of an API key has 64 hexadecimal digits")?;
        Ok(Self(hash))
    }
}

/// Who may send requests.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum Access {
    /// Everybody may send requests.
    #[default]
    Open,
    /// Whoever sends one of these keys as `Authorization: Bearer KEY`. An empty list admits nobody.
    Keys(Vec<KeyHash>),
}

impl Access {
    /// Whether a request may pass. Its key is taken out of `headers`, since a provider could read it and use it.
    pub(crate) fn admit(&self, headers: &mut HeaderMap) -> bool {
        let Self::Keys(known) = self else { return true };
        let Some(field) = headers.remove(AUTHORIZATION) else { return false };
        let Some(key) = field.to_str().ok().and_then(bearer_token) else { return false };
        let given = KeyHash::of(key);
        // Every hash is compared in full, so the time says nothing about any of them.
        known.iter().filter(|hash| verify_slices_are_equal(&hash.0, &given.0).is_ok()).count() > 0
    }
}

fn bearer_token(field: &str) -> Option<&str> {
    let (scheme, token) = field.split_once(' ')?;
    scheme.eq_ignore_ascii_case("bearer").then(|| token.trim())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_listed_bearer_key_is_admitted() {
        let keys = Access::Keys(vec![KeyHash::of("first"), KeyHash::of("second")]);
        let stored_hash = format!("Bearer {}", KeyHash::of("first"));
        let cases = [
            (&keys, Some("Bearer first"), true),
            (&keys, Some("bearer  second"), true),
            (&keys, Some("Bearer firs"), false),
            (&keys, Some("Bearer "), false),
            (&keys, Some("Basic first"), false),
            (&keys, Some("first"), false),
            (&keys, Some(&stored_hash), false),
            (&keys, None, false),
            (&Access::Keys(Vec::new()), Some("Bearer first"), false),
            (&Access::Open, Some("Bearer of-the-application"), true),
            (&Access::Open, None, true),
        ];
        for (access, field, expected) in cases {
            let mut headers: HeaderMap =
                field.iter().map(|field| (AUTHORIZATION, field.parse().unwrap())).collect();
            assert_eq!(access.admit(&mut headers), expected, "{field:?}");
            assert_eq!(headers.contains_key(AUTHORIZATION), field.is_some() && *access == Access::Open);
        }
    }

    #[test]
    fn a_hash_is_stored_as_the_hexadecimal_sha_256() {
        let text = "\"ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad\"";
        assert_eq!(serde_json::to_string(&KeyHash::of("abc")).unwrap(), text);
        assert_eq!(serde_json::from_str::<KeyHash>(text).unwrap(), KeyHash::of("abc"));
        assert!(serde_json::from_str::<KeyHash>("\"ba78\"").is_err());
    }
}
