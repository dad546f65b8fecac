//! The hidden names of multipart uploads.

/// Followed by `BUCKET/KEY`, a zero byte and the id.
pub(crate) const UPLOADS: &str = "/uploads/";
/// Followed by `BUCKET/ID/NUMBER`.
pub(crate) const PARTS: &str = "/parts/";
pub(crate) const ID_BYTES: usize = 32;
