//! The encoding of all records, and signed messages: a version byte, then Postcard.

use std::marker::PhantomData;

use alloy::primitives::{B256, B512, Bytes};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::keys::{PublicKey, SigningKey};

const VERSION: u8 = 1;

/// Why data cannot be used.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum FormatError {
    /// A later release wrote it.
    #[error("the data has format version {0}, and this program reads version 1: upgrade it")]
    Version(u8),
    /// It is damaged, or breaks a rule of its format.
    #[error("{0}")]
    Invalid(&'static str),
    /// Another key signed it, or it was changed.
    #[error("the signature is wrong")]
    Signature,
}

/// The bytes of a record.
#[must_use]
pub fn encode(record: &impl Serialize) -> Vec<u8> {
    postcard::to_extend(record, vec![VERSION]).expect("records have only types that Postcard writes")
}

/// Reads what [`encode`] wrote, and nothing after it.
pub fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, FormatError> {
    match bytes.split_first() {
        Some((&VERSION, rest)) => match postcard::take_from_bytes(rest) {
            Ok((record, [])) => Ok(record),
            _ => Err(FormatError::Invalid("a record is damaged, or has a kind that a later release added")),
        },
        Some((version, _)) => Err(FormatError::Version(*version)),
        None => Err(FormatError::Invalid("a record is empty")),
    }
}

/// A record that is signed.
pub trait Message: Serialize + DeserializeOwned {
    /// Keeps a signature from being valid for another type.
    const CONTEXT: &str;
}

/// A message with the Ed25519 signature of its hash.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Signed<T> {
    bytes: Bytes,
    signature: B512,
    #[serde(skip)]
    message: PhantomData<fn() -> T>,
}

impl<T: Message> Signed<T> {
    /// Signs a message.
    #[must_use]
    pub fn new(message: &T, key: &SigningKey) -> Self {
        let unsigned = Self { bytes: encode(message).into(), signature: B512::ZERO, message: PhantomData };
        Self { signature: key.sign(&unsigned.hash()), ..unsigned }
    }

    /// The message, if this key signed it.
    pub fn verify(&self, key: &PublicKey) -> Result<T, FormatError> {
        key.verify(&self.hash(), &self.signature)?;
        decode(&self.bytes)
    }

    /// Identifies the message.
    #[must_use]
    pub fn hash(&self) -> B256 {
        B256::new(blake3::derive_key(T::CONTEXT, &self.bytes))
    }

    /// Bytes of the message.
    #[must_use]
    pub fn size(&self) -> usize {
        self.bytes.len()
    }
}
