//! The encoding of all records: a version byte, then Postcard.

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::error::FormatError;

const VERSION: u8 = 1;

/// Returns the bytes of a record.
#[must_use]
pub fn encode(record: &impl Serialize) -> Vec<u8> {
    let mut bytes = vec![VERSION];
    postcard::to_extend(record, &mut bytes).expect("records have only types that Postcard writes");
    bytes
}

/// Reads what [`encode`] wrote. Bytes after the end of the record are an error.
pub fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, FormatError> {
    let (&version, content) = bytes.split_first().ok_or(FormatError::Invalid("a record is empty"))?;
    if version != VERSION {
        return Err(FormatError::Version(version));
    }
    postcard::from_bytes_exact(content)
        .map_err(|_| FormatError::Invalid("a record is damaged, or has a kind that a later release added"))
}
