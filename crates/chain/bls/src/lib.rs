//! BLS12-381 signatures with `blst`: signatures in G1, keys in G2 ("min-sig"), in the encoding of EIP-2537 that
//! `contracts/src/verify/BlsVerifier.sol` reads.
//!
//! Only keys with a verified proof of possession may be aggregated, which prevents rogue key attacks. The point at
//! infinity is refused everywhere, since the pairing check would accept it.

mod encoding;
mod error;
mod public_key;
mod secret_key;
mod shares;
mod signature;

pub use encoding::{G1_BYTES, G2_BYTES};
pub use error::BlsError;
pub use public_key::PublicKey;
pub use secret_key::SecretKey;
pub use shares::{Share, ShareCheck, check_shares};
pub use signature::{Signature, hash_to_g1};

/// Domain of signatures of messages; equal to `BlsVerifier.SIGNATURE_DOMAIN`.
pub const SIGNATURE_DOMAIN: &[u8] = b"BLS_SIG_BLS12381G1_XMD:SHA-256_SSWU_RO_POP_";
/// Domain of proofs of possession; equal to `BlsVerifier.POSSESSION_DOMAIN`.
pub const POSSESSION_DOMAIN: &[u8] = b"BLS_POP_BLS12381G1_XMD:SHA-256_SSWU_RO_POP_";
