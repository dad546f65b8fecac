//! Why a request failed.

use std::fmt::Display;

use axum::Json;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use iono_client::ErrorKind;
use iono_vault::FormatError;
use serde::{Deserialize, Serialize};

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
    /// There is no room.
    Full,
    /// It may work later. Also for codes of later releases.
    #[serde(other)]
    Unavailable,
}

/// A failure, as servers send it in JSON.
#[derive(Debug, Clone, Serialize, Deserialize, thiserror::Error)]
#[error("{message}")]
pub struct Refusal {
    /// For programs.
    #[serde(rename = "error")]
    pub code: Code,
    /// For people.
    pub message: String,
}

impl Refusal {
    /// The hint of every client's error that comes from [`Code::Full`].
    pub const NO_ROOM: &str = "holders have no room; `iono storage status` shows them";
}

impl Code {
    /// A failure of this kind.
    pub fn because(self, message: impl Display) -> Refusal {
        Refusal { code: self, message: message.to_string() }
    }
}

impl IntoResponse for Refusal {
    fn into_response(self) -> Response {
        let status = match self.code {
            Code::Invalid => StatusCode::BAD_REQUEST,
            Code::Forbidden => StatusCode::FORBIDDEN,
            Code::UnknownVault | Code::UnknownPiece | Code::UnknownPass | Code::Damaged => {
                StatusCode::NOT_FOUND
            }
            Code::Behind | Code::Conflict => StatusCode::CONFLICT,
            Code::Unpaid | Code::ReceiptNeeded => StatusCode::PAYMENT_REQUIRED,
            Code::Full => StatusCode::INSUFFICIENT_STORAGE,
            Code::Unavailable => StatusCode::SERVICE_UNAVAILABLE,
        };
        (status, Json(self)).into_response()
    }
}

impl From<FormatError> for Refusal {
    fn from(error: FormatError) -> Self {
        Code::Invalid.because(error)
    }
}

impl From<std::io::Error> for Refusal {
    fn from(error: std::io::Error) -> Self {
        tracing::error!(%error, "the disk failed");
        let is_full =
            matches!(error.kind(), std::io::ErrorKind::StorageFull | std::io::ErrorKind::QuotaExceeded);
        if is_full {
            Code::Full.because("the disk is full")
        } else {
            Code::Unavailable.because("the disk failed")
        }
    }
}

impl From<sqlx::Error> for Refusal {
    fn from(error: sqlx::Error) -> Self {
        Code::Unavailable.because(format_args!("the database failed: {error}"))
    }
}

impl From<tokio::task::JoinError> for Refusal {
    fn from(_: tokio::task::JoinError) -> Self {
        Code::Unavailable.because("the work was interrupted")
    }
}

impl From<iono_client::Error> for Refusal {
    fn from(error: iono_client::Error) -> Self {
        if error.kind == ErrorKind::NotFound {
            return Code::Invalid.because(error);
        }
        // The text may have the URL of an RPC, with its key.
        tracing::warn!(%error, "the chain or a provider cannot be read");
        Code::Unavailable.because("the chain or a provider cannot be read")
    }
}

impl From<Refusal> for iono_client::Error {
    fn from(refusal: Refusal) -> Self {
        match refusal.code {
            Code::Unpaid => Self::new(ErrorKind::Funds, refusal).hint(
                "add money with `iono usage top-up`; without an indexer, `iono storage pay` pays the holders",
            ),
            Code::Full => Self::new(ErrorKind::Provider, refusal).hint(Refusal::NO_ROOM),
            _ => Self::new(ErrorKind::Provider, refusal),
        }
    }
}
