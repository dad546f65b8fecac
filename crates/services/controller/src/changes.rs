//! The changes of a description that need no new replicas: their number, and the API keys.

use std::str::FromStr;

use iono_client::{Error, ErrorKind, Result};
use iono_gateway::{KeyHash, generate_api_key};

use crate::description::{ApiKey, ListenerSettings};

/// Largest number of replicas of a service. The gateway probes each replica twice a second.
pub(crate) const MAX_REPLICAS: u32 = 100;
const MAX_API_KEYS: usize = 1_000;
const MAX_LABEL_BYTES: usize = 64;

/// The least and the largest number of replicas, written as `3` or `1-4`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct ReplicaRange {
    /// The minimum number of replicas.
    pub min: u32,
    /// The maximum number of replicas.
    pub max: u32,
}

impl FromStr for ReplicaRange {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let number =
            |text: &str| text.parse::<u32>().map_err(|_| "write a number or a range, such as 3 or 1-4");
        let (min, max) = text.split_once('-').unwrap_or((text, text));
        let range = Self { min: number(min)?, max: number(max)? };
        if range.max == 0 {
            return Err("write 0-1 for no replica while idle; `iono service down` ends a service".to_owned());
        }
        if range.min > range.max {
            return Err("write the least number first".to_owned());
        }
        if range.max > MAX_REPLICAS {
            return Err(format!("a service has at most {MAX_REPLICAS} replicas"));
        }
        Ok(range)
    }
}

impl ListenerSettings {
    /// Makes an API key and returns it. Only its hash is kept. From the first key on, every visitor needs one.
    pub fn add_api_key(&mut self, label: &str) -> Result<String> {
        let is_plain = label.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.@".contains(&byte));
        if !is_plain || label.is_empty() || label.len() > MAX_LABEL_BYTES {
            let why = format!("a label has 1 to {MAX_LABEL_BYTES} letters, digits and the signs - _ . @");
            return Err(Error::new(ErrorKind::Usage, why));
        }
        let keys = self.api_keys.get_or_insert_default();
        if keys.iter().any(|key| key.label == label) {
            return Err(Error::new(ErrorKind::Usage, format!("an API key has the label {label} already"))
                .hint("take another label, or remove that key first"));
        }
        if keys.len() >= MAX_API_KEYS {
            return Err(Error::new(
                ErrorKind::Usage,
                format!("a service has at most {MAX_API_KEYS} API keys"),
            ));
        }
        let secret = generate_api_key();
        keys.push(ApiKey { label: label.to_owned(), hash: KeyHash::of(&secret) });
        Ok(secret)
    }

    /// Removes an API key. Without the last one, the gateway refuses everybody.
    pub fn remove_api_key(&mut self, label: &str) -> Result<()> {
        if !self.api_key_labels().contains(&label) {
            return Err(Error::new(ErrorKind::NotFound, format!("no API key has the label {label}"))
                .hint("`iono service api-key ls` lists them"));
        }
        self.api_keys.get_or_insert_default().retain(|key| key.label != label);
        Ok(())
    }

    /// Whether the gateway asks for an API key, and has none.
    pub fn refuses_everybody(&self) -> bool {
        self.api_keys.as_ref().is_some_and(Vec::is_empty)
    }

    /// The labels of the API keys, oldest first.
    pub fn api_key_labels(&self) -> Vec<&str> {
        self.api_keys.iter().flatten().map(|key| key.label.as_str()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_range_is_one_number_or_two_in_order() {
        for (text, min, max) in [("3", 3, 3), ("1-4", 1, 4), ("0-1", 0, 1), ("100", 100, 100)] {
            assert_eq!(text.parse(), Ok(ReplicaRange { min, max }));
        }
        for text in ["", "0", "0-0", "4-1", "-1", "1-", "1-2-3", "101", "many"] {
            assert!(text.parse::<ReplicaRange>().is_err(), "{text}");
        }
    }
}
