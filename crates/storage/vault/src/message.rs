//! Signed messages.

use std::marker::PhantomData;

use alloy_primitives::{B256, B512, Bytes};
use iono_records::{FormatError, PublicKey, SigningKey, decode, encode};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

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

    /// The size of the encoded message, in bytes.
    #[must_use]
    pub fn size(&self) -> usize {
        self.bytes.len()
    }
}
