//! What the tests of several modules share.

use alloy_primitives::B256;
use iono_vault::{Object, Part};
use s3s::S3Result;

/// An object with parts of these sizes.
pub(crate) fn object(part_sizes: &[u64]) -> Object {
    let parts = part_sizes.iter().map(|size| Part { key: [0; 32], size: *size, extents: Vec::new() });
    Object::new(0, B256::ZERO, parts.collect())
}

/// A result with only the code of its error, so that tables can compare it.
pub(crate) fn with_code<T>(result: S3Result<T>) -> Result<T, &'static str> {
    result.map_err(|error| &*error.code().as_str().to_owned().leak())
}
