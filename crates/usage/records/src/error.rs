//! Why a record is refused.

/// Why data cannot be used.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum FormatError {
    /// A later release wrote it.
    #[error("the data has format version {0}, and this program reads version 1: upgrade it")]
    Version(u8),
    /// It is damaged, or breaks a rule of its format.
    #[error("{0}")]
    Invalid(&'static str),
    /// Another key signed it, or it was changed.
    #[error("the signature is wrong")]
    Signature,
}
