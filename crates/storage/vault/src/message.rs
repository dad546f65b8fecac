//! The encoding of all records, and signed messages: a version byte, then Postcard.

use std::marker::PhantomData;

use alloy::primitives::{B256, B512, Bytes};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::error::FormatError;
use crate::keys::{PublicKey, SigningKey};

const VERSION: u8 = 1;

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
