//! Why a request failed. A server sends this to its client, and both use it as their own error type.

use std::fmt::Display;
use std::io;

use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use iono_error::{ErrorCode, ErrorKind};
use iono_http::ErrorResponse;
use iono_records::{Failure, FormatError, RequestError};
use serde::{Deserialize, Serialize};

#[cfg(test)]
mod tests;

/// The kind of a failure.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Code {
    /// The request or the answer breaks a rule.
    Invalid,
    /// The key may not do that.
    Forbidden,
    /// The server does not have the vault.
    UnknownVault,
    /// The holder does not have the piece.
    UnknownPiece,
    /// The exit does not have the pass.
    UnknownPass,
    /// A part of the holder's piece is damaged.
    Damaged,
    /// The holder sends more only after a receipt.
    ReceiptNeeded,
    /// Commits before this one are missing.
    Behind,
    /// The journal has another commit with this number.
    Conflict,
    /// The vault owes rent, or a fund or channel has no money.
    Unpaid,
    /// The server has no room, or one of its limits on a number of items is reached.
    Full,
    /// The request may work later. A code of a later release is read as this one.
    #[serde(other)]
    Unavailable,
}

/// A failure, as servers send it in JSON.
#[derive(Debug, Clone, Serialize, Deserialize, thiserror::Error)]
#[error("{message}")]
pub struct ServiceError {
    /// The kind of failure, on which programs match.
    #[serde(rename = "error")]
    pub code: Code,
    /// The explanation for people.
    pub message: String,
}

/// Another name of [`ServiceError`], under which earlier releases exported it.
pub type Refusal = ServiceError;

impl ServiceError {
    /// Whether a client's error was made from [`Code::Full`]. Code that still has the `ServiceError` matches on its
    /// `code` instead.
    #[must_use]
    pub fn is_no_room(error: &iono_error::Error) -> bool {
        error.code() == Some(ErrorCode::ServiceFull)
    }
}

impl Code {
    /// Makes a failure of this kind.
    pub fn because(self, message: impl Display) -> ServiceError {
        ServiceError { code: self, message: message.to_string() }
    }

    fn status(self) -> StatusCode {
        match self {
            Self::Invalid => StatusCode::BAD_REQUEST,
            Self::Forbidden => StatusCode::FORBIDDEN,
            Self::UnknownVault | Self::UnknownPiece | Self::UnknownPass | Self::Damaged => {
                StatusCode::NOT_FOUND
            }
            Self::Behind | Self::Conflict => StatusCode::CONFLICT,
            Self::Unpaid | Self::ReceiptNeeded => StatusCode::PAYMENT_REQUIRED,
            Self::Full => StatusCode::INSUFFICIENT_STORAGE,
            Self::Unavailable => StatusCode::SERVICE_UNAVAILABLE,
        }
    }
}

impl RequestError for Code {
    fn failure(&self) -> Failure {
        match self {
            // A holder gives only so many free proofs in one of its rounds, and then asks for a receipt.
            Self::Unavailable | Self::ReceiptNeeded => Failure::Unanswered,
            Self::Conflict => Failure::Conflict,
            Self::UnknownPiece => Failure::UnknownPiece,
            _ => Failure::Refused,
        }
    }
}

impl RequestError for ServiceError {
    fn failure(&self) -> Failure {
        self.code.failure()
    }
}

impl IntoResponse for ServiceError {
    fn into_response(self) -> Response {
        ErrorResponse::json(self.code.status(), &self).into_response()
    }
}

impl From<FormatError> for ServiceError {
    fn from(error: FormatError) -> Self {
        Code::Invalid.because(error)
    }
}

impl From<io::Error> for ServiceError {
    fn from(error: io::Error) -> Self {
        tracing::error!(%error, "the disk failed");
        match error.kind() {
            io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => {
                Code::Full.because("the disk is full")
            }
            _ => Code::Unavailable.because("the disk failed"),
        }
    }
}

impl From<sqlx::Error> for ServiceError {
    fn from(error: sqlx::Error) -> Self {
        Code::Unavailable.because(format_args!("the database failed: {error}"))
    }
}

impl From<tokio::task::JoinError> for ServiceError {
    fn from(_: tokio::task::JoinError) -> Self {
        Code::Unavailable.because("the work was interrupted")
    }
}

impl From<iono_error::Error> for ServiceError {
    fn from(error: iono_error::Error) -> Self {
        if error.kind == ErrorKind::NotFound {
            return Code::Invalid.because(error);
        }
        // The text may have the URL of an RPC with its secret key, so it goes only to the log.
        tracing::warn!(%error, "the chain or a provider cannot be read");
        Code::Unavailable.because("the chain or a provider cannot be read")
    }
}

impl From<Refusal> for iono_error::Error {
    fn from(error: ServiceError) -> Self {
        match error.code {
            Code::Unpaid => Self::new(ErrorKind::Funds, error).hint(
                "`iono storage status` names the cause; if the fund is short, `iono usage top-up` adds money",
            ),
            Code::Full => Self::with_code(ErrorKind::Provider, error, ErrorCode::ServiceFull)
                .hint("holders have no room; `iono storage status` shows them"),
            _ => Self::new(ErrorKind::Provider, error),
        }
    }
}
