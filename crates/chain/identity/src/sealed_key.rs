//! Decrypts the key of a keystore in memory, as the Web3 Secret Storage Definition says.
//!
//! Alloy decrypts only a file at a path, and only in the spelling of one tool. Handing it the normalised text would need
//! a writable folder, or a path to a pipe, and not every system and container has one of them.

use std::num::NonZeroU32;

use alloy::primitives::Keccak256;
use aws_lc_rs::cipher::{AES_128, DecryptingKey, DecryptionContext, UnboundCipherKey};
use aws_lc_rs::constant_time::verify_slices_are_equal;
use aws_lc_rs::error::Unspecified;
use aws_lc_rs::pbkdf2::{self, PBKDF2_HMAC_SHA256};
use zeroize::Zeroizing;

use crate::Passphrase;

/// Length of the key that is derived from the passphrase.
pub(crate) const DERIVED_KEY_BYTES: usize = 32;
/// The derived key begins with the key of AES-128. The rest of it goes into the MAC.
const CIPHER_KEY_BYTES: usize = 16;

/// An encrypted key of 32 bytes.
pub(crate) struct SealedKey {
    pub(crate) derivation: Derivation,
    pub(crate) salt: Vec<u8>,
    pub(crate) iv: [u8; 16],
    pub(crate) ciphertext: [u8; 32],
    pub(crate) mac: [u8; 32],
}

/// How a passphrase is turned into a key.
pub(crate) enum Derivation {
    Scrypt(scrypt::Params),
    Pbkdf2 { rounds: NonZeroU32 },
}

/// Why a key was not decrypted.
#[derive(Debug, thiserror::Error)]
pub(crate) enum DecryptError {
    #[error("the passphrase is wrong, or the file is damaged")]
    WrongMac,
    #[error("the library of cryptography failed")]
    Library,
}

impl SealedKey {
    pub(crate) fn decrypt(&self, passphrase: &Passphrase) -> Result<Zeroizing<[u8; 32]>, DecryptError> {
        let derived_key = self.derive_key(passphrase.expose().as_bytes())?;
        let (cipher_key, mac_key) = derived_key.split_at(CIPHER_KEY_BYTES);
        self.verify_mac(mac_key)?;
        self.decipher(cipher_key).map_err(|_| DecryptError::Library)
    }

    fn derive_key(&self, passphrase: &[u8]) -> Result<Zeroizing<[u8; DERIVED_KEY_BYTES]>, DecryptError> {
        let mut key = Zeroizing::new([0; DERIVED_KEY_BYTES]);
        match &self.derivation {
            Derivation::Scrypt(params) => {
                scrypt::scrypt(passphrase, &self.salt, params, key.as_mut_slice())
                    .map_err(|_| DecryptError::Library)?;
            }
            Derivation::Pbkdf2 { rounds } => {
                pbkdf2::derive(PBKDF2_HMAC_SHA256, *rounds, &self.salt, passphrase, key.as_mut_slice());
            }
        }
        Ok(key)
    }

    fn verify_mac(&self, mac_key: &[u8]) -> Result<(), DecryptError> {
        let mut hasher = Keccak256::new();
        hasher.update(mac_key);
        hasher.update(self.ciphertext);
        let mac = hasher.finalize();
        verify_slices_are_equal(mac.as_slice(), &self.mac).map_err(|_| DecryptError::WrongMac)
    }

    fn decipher(&self, cipher_key: &[u8]) -> Result<Zeroizing<[u8; 32]>, Unspecified> {
        let cipher = DecryptingKey::ctr(UnboundCipherKey::new(&AES_128, cipher_key)?)?;
        let mut secret = Zeroizing::new(self.ciphertext);
        cipher.decrypt(secret.as_mut_slice(), DecryptionContext::Iv128(self.iv.into()))?;
        Ok(secret)
    }
}
