//! Why a record is refused.

/// Why data cannot be used.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum FormatError {
    /// The data has the format version of a later release.
    #[error("the data has format version {0}, and this program reads version 1: upgrade it")]
    Version(u8),
    /// The data is damaged, or breaks a rule of its format.
    #[error("{0}")]
    Invalid(&'static str),
    /// The data was signed by another key, or was changed after it was signed.
    #[error("the signature is wrong")]
    Signature,
}
