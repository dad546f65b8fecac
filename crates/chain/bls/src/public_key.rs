//! Public keys and their aggregation.

use std::fmt;

use blst::min_sig::{AggregatePublicKey, PublicKey as BlstKey};

use crate::BlsError;
use crate::encoding::{G2_BYTES, pad_g2, strip_g2};
use crate::error::to_bls_error;

/// A public key: on the curve, in the subgroup, not infinity.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct PublicKey(pub(crate) BlstKey);

impl PublicKey {
    /// Reads EIP-2537's encoding and validates the key.
    ///
    /// # Errors
    /// [`BlsError`] says what is wrong with the bytes or the point.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, BlsError> {
        let key = BlstKey::deserialize(&strip_g2(bytes)?).map_err(to_bls_error)?;
        key.validate().map_err(to_bls_error)?;
        Ok(Self(key))
    }

    /// EIP-2537's encoding, 256 bytes.
    #[must_use]
    pub fn to_bytes(&self) -> [u8; G2_BYTES] {
        pad_g2(&self.0.serialize())
    }

    /// Aggregates keys: the result verifies the aggregate of their signatures of one message. Only for keys with a
    /// verified proof of possession.
    ///
    /// # Errors
    /// [`BlsError::Empty`] without keys, [`BlsError::Infinity`] when they cancel out.
    pub fn aggregate(keys: &[PublicKey]) -> Result<Self, BlsError> {
        let points: Vec<&BlstKey> = keys.iter().map(|key| &key.0).collect();
        let sum = AggregatePublicKey::aggregate(&points, false).map_err(|_| BlsError::Empty)?;
        let key = sum.to_public_key();
        // A sum of valid keys is in the subgroup; only infinity is left to refuse.
        key.validate().map_err(to_bls_error)?;
        Ok(Self(key))
    }
}

impl fmt::Debug for PublicKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let start = &self.0.compress()[..8];
        write!(f, "PublicKey({}…)", alloy_primitives::hex::encode(start))
    }
}
