//! Formats of storage: keys, encrypted objects, pieces with proofs, and the signed journal. No I/O.
//! `docs/storage.md` is the manual.

mod change;
mod commit;
mod descriptor;
mod keys;
mod message;
mod object;
mod piece;
mod placement;
mod rent;

pub use self::change::{Change, Move};
pub use self::commit::{Commit, Custody, Grant, Head, Slice};
pub use self::descriptor::{Descriptor, SignedDescriptor};
pub use self::keys::{Endpoint, PublicKey, SigningKey, VaultKeys};
pub use self::message::{FormatError, Message, Signed, decode, encode};
pub use self::object::{
    BLOCK_BYTES, Extent, MAX_OBJECT_BYTES, Object, ObjectName, Part, PartCipher, SEALED_BLOCK_BYTES,
};
pub use self::piece::{MAX_PIECE_BYTES, PROOF_BLOCK_BYTES, Piece};
pub use self::placement::choose;
pub use self::rent::{DAY, Price, RETENTION};
