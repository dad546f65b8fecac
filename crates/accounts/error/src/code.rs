//! The machine-readable code of an [`Error`], which says more exactly than its kind what has failed.
//!
//! Users' programs construct an `Error` from its public fields, so it cannot get a field for the code. The code is the
//! suffix `[code]` of the message instead. Only this module writes and reads that suffix.

use std::fmt;

use alloy_sol_types::SolError;

use crate::error::{Error, ErrorKind};

/// The cause of an error, for callers that handle some causes in a special way.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ErrorCode<'a> {
    /// A provider has refused a request because the lease is closed.
    LeaseClosed,
    /// A provider has refused a request because a disk is full.
    NoSpace,
    /// The client has closed a new lease because its machine cannot run the manifest.
    ClosedForMisfit,
    /// A holder, an indexer or an exit has no room, or has reached one of its limits.
    ServiceFull,
    /// A contract has reverted with `Error(string)`, as tokens without custom errors do.
    RevertWithText,
    /// The RPC has reported a revert in its own words, without the revert's data.
    RevertWithoutData,
    /// The name of a contract's custom error, or any other code of the lease API.
    Other(&'a str),
}

impl<'a> ErrorCode<'a> {
    /// Decodes a code of the lease API or of a decoded revert.
    pub fn from_name(name: &'a str) -> Self {
        let known = [
            Self::LeaseClosed,
            Self::NoSpace,
            Self::ClosedForMisfit,
            Self::ServiceFull,
            Self::RevertWithText,
            Self::RevertWithoutData,
        ];
        known.into_iter().find(|code| code.name() == name).unwrap_or(Self::Other(name))
    }

    /// The code of a revert with the contract's error `E`.
    pub fn of_revert<E: SolError>() -> Self {
        Self::from_name(E::SIGNATURE.split('(').next().unwrap_or_default())
    }

    fn name(self) -> &'a str {
        match self {
            Self::LeaseClosed => "lease_closed",
            Self::NoSpace => "no_space",
            Self::ClosedForMisfit => "closed_for_misfit",
            Self::ServiceFull => "full",
            Self::RevertWithText => "Error",
            Self::RevertWithoutData => "revert",
            Self::Other(name) => name,
        }
    }
}

impl Error {
    /// An error without a hint, whose message ends with `code`.
    #[doc(hidden)]
    pub fn with_code(kind: ErrorKind, message: impl fmt::Display, code: ErrorCode<'_>) -> Self {
        Self::new(kind, format_args!("{message} [{}]", code.name()))
    }

    /// The code at the end of the message, if there is one.
    #[doc(hidden)]
    pub fn code(&self) -> Option<ErrorCode<'_>> {
        let (_, name) = self.message.strip_suffix(']')?.rsplit_once('[')?;
        Some(ErrorCode::from_name(name))
    }

    /// Whether a contract has refused with the error `E`.
    pub fn is_revert<E: SolError>(&self) -> bool {
        self.code() == Some(ErrorCode::of_revert::<E>())
    }

    /// Whether a provider has refused a request because the lease is closed.
    pub fn is_lease_closed(&self) -> bool {
        self.code() == Some(ErrorCode::LeaseClosed)
    }

    /// Whether a provider has refused a request because a disk is full.
    pub fn is_out_of_space(&self) -> bool {
        self.code() == Some(ErrorCode::NoSpace)
    }

    /// Whether the client itself has closed a new lease, because its machine cannot run the manifest.
    pub fn is_closed_for_misfit(&self) -> bool {
        // A provider chooses the codes of its refusals freely, but they never have this kind.
        self.kind == ErrorKind::NoMatch && self.code() == Some(ErrorCode::ClosedForMisfit)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_code_is_the_last_bracket_of_the_message() {
        for code in [ErrorCode::LeaseClosed, ErrorCode::NoSpace, ErrorCode::Other("Escrow_Insufficient")] {
            assert_eq!(Error::with_code(ErrorKind::Failed, "cannot reach [::1]", code).code(), Some(code));
        }
        assert_eq!(Error::new(ErrorKind::Failed, "[no_space] is no suffix here").code(), None);
    }

    #[test]
    fn a_provider_cannot_claim_that_the_client_closed_the_lease() {
        let error = |kind| Error::with_code(kind, "closed", ErrorCode::ClosedForMisfit);
        assert!(error(ErrorKind::NoMatch).is_closed_for_misfit());
        assert!(!error(ErrorKind::Provider).is_closed_for_misfit());
    }
}
