//! Why bytes, points and keys are refused.

use blst::BLST_ERROR;

/// Why bytes or keys are refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum BlsError {
    /// The encoding has another length.
    #[error("a point has {expected} bytes here, not {got}")]
    Length {
        /// Bytes of the encoding.
        expected: usize,
        /// Bytes that were given.
        got: usize,
    },
    /// The 16 bytes before a coordinate are not zero, or the coordinate is not below the prime.
    #[error("a coordinate is no field element")]
    Field,
    /// The point is not on the curve.
    #[error("the point is not on the curve")]
    Curve,
    /// The point is outside the prime-order subgroup.
    #[error("the point is outside the subgroup")]
    Subgroup,
    /// The point at infinity, with which any message would verify.
    #[error("the point at infinity is refused")]
    Infinity,
    /// The secret key is not between 1 and the order of the group.
    #[error("no secret key: it must be between 1 and the order of the group")]
    Secret,
    /// Nothing to aggregate.
    #[error("nothing to aggregate")]
    Empty,
}

pub(crate) fn to_bls_error(error: BLST_ERROR) -> BlsError {
    match error {
        BLST_ERROR::BLST_POINT_NOT_IN_GROUP => BlsError::Subgroup,
        BLST_ERROR::BLST_PK_IS_INFINITY => BlsError::Infinity,
        BLST_ERROR::BLST_BAD_ENCODING | BLST_ERROR::BLST_BAD_SCALAR => BlsError::Field,
        _ => BlsError::Curve,
    }
}
