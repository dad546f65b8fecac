//! Formats of storage: keys, encrypted objects, pieces with proofs, and the signed journal. No I/O.
//! `docs/guides/storage.md` is the manual.

mod buffers;
mod change;
mod commit;
mod descriptor;
mod keys;
mod message;
mod object;
mod piece;
mod placement;
mod receipt;
mod rent;
mod slice;
mod snapshot;
mod undo;
mod verifier;

pub use iono_records::{Endpoint, FormatError, MONTH, Price, Prices, PublicKey, SigningKey, decode, encode};

pub use self::buffers::{Recycled, WINDOW_BYTES};
pub use self::change::{Change, Move};
pub use self::commit::{Commit, Custody, Grant, Head};
pub use self::descriptor::{Descriptor, Manager, SignedDescriptor};
pub use self::keys::{VaultKeys, VaultSecrets, owners_reader};
pub use self::message::{Message, Signed};
pub use self::object::{
    BLOCK_BYTES, Extent, MAX_OBJECT_BYTES, Object, ObjectName, Part, PartCipher, SEALED_BLOCK_BYTES,
};
pub use self::piece::{MAX_PIECE_BYTES, PROOF_BLOCK_BYTES, Piece};
pub use self::placement::choose;
pub use self::receipt::{MAX_CLOCK_SKEW, Receipt, SESSION_LENGTH, Session, UNRECEIPTED_BYTES};
pub use self::rent::{GRACE, MIN_BILLED_BYTES, RETENTION};
pub use self::slice::{
    DATA_SHARDS, MIN_CODED_BYTES, SHARDS, Slice, columns_of, encode_shards, restore_shard,
};
pub use self::snapshot::{Rollback, Snapshot};
pub use self::undo::{SignedUndoTime, UndoTime};
pub use self::verifier::Verifier;
