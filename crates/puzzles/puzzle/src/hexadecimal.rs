//! JSON of byte strings: hexadecimal with the prefix `0x`. A list of hashes or words is one string, which is shorter.

use std::borrow::Cow;

use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::hash::Hash;

pub(crate) trait Bytes: Sized {
    fn to_bytes(&self) -> Vec<u8>;
    fn from_bytes(bytes: &[u8]) -> Option<Self>;
}

impl Bytes for Hash {
    fn to_bytes(&self) -> Vec<u8> {
        self.to_vec()
    }

    fn from_bytes(bytes: &[u8]) -> Option<Self> {
        bytes.try_into().ok()
    }
}

impl Bytes for Vec<Hash> {
    fn to_bytes(&self) -> Vec<u8> {
        self.concat()
    }

    fn from_bytes(bytes: &[u8]) -> Option<Self> {
        let (hashes, rest) = bytes.as_chunks();
        rest.is_empty().then(|| hashes.to_vec())
    }
}

impl Bytes for Vec<u64> {
    fn to_bytes(&self) -> Vec<u8> {
        self.iter().flat_map(|word| word.to_be_bytes()).collect()
    }

    fn from_bytes(bytes: &[u8]) -> Option<Self> {
        let (words, rest) = bytes.as_chunks();
        rest.is_empty().then(|| words.iter().map(|word| u64::from_be_bytes(*word)).collect())
    }
}

pub(crate) fn serialize<T: Bytes, S: Serializer>(value: &T, serializer: S) -> Result<S::Ok, S::Error> {
    format!("0x{}", hex::encode(value.to_bytes())).serialize(serializer)
}

pub(crate) fn deserialize<'de, T: Bytes, D: Deserializer<'de>>(deserializer: D) -> Result<T, D::Error> {
    let text = Cow::<str>::deserialize(deserializer)?;
    let digits = text.strip_prefix("0x").ok_or_else(|| D::Error::custom("a byte string starts with 0x"))?;
    let bytes = hex::decode(digits).map_err(D::Error::custom)?;
    T::from_bytes(&bytes).ok_or_else(|| D::Error::custom(format!("{} bytes are no whole value", bytes.len())))
}
