//! Changes of leases on chain. A provider's daemon sends them with its hot key; a light node has no hot key and
//! asks its gateway.

use std::fmt;

use async_trait::async_trait;
use iono_chain::SendError;
use iono_lease_api::SignedQuote;
use iono_primitives::{CloseReason, LeaseId};
use iono_time::Timestamp;
use serde::{Deserialize, Serialize};

use crate::market::lease::LeaseFacts;
use crate::quote;

/// A change of a lease on chain.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "act", rename_all = "snake_case")]
pub enum LeaseAction {
    /// Confirms the lease; billing starts.
    Confirm,
    /// Pauses the lease; billing stops.
    Pause {
        /// Billing stops at this time, by the chain's clock.
        since: Timestamp,
    },
    /// Resumes a paused lease; billing continues.
    Resume,
    /// Gives back past downtime, also of a closed lease. Light nodes do not ask for it.
    Refund {
        /// The first second of the downtime, by the chain's clock.
        from: Timestamp,
        /// The second after the downtime's last one.
        to: Timestamp,
    },
    /// Closes the lease before its end.
    Close {
        /// Why the lease is closed.
        reason: CloseReason,
    },
    /// Closes the lease after its end.
    Expire,
}

// Logs show an action in this form, with its times as plain numbers.
impl fmt::Debug for LeaseAction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Confirm => write!(f, "Confirm"),
            Self::Pause { since } => write!(f, "Pause {{ since: {since} }}"),
            Self::Resume => write!(f, "Resume"),
            Self::Refund { from, to } => write!(f, "Refund {{ from: {from}, to: {to} }}"),
            Self::Close { reason } => write!(f, "Close {{ reason: {reason:?} }}"),
            Self::Expire => write!(f, "Expire"),
        }
    }
}

/// Why a change or a signature failed.
#[derive(Debug, thiserror::Error)]
pub enum LeaseActionError {
    /// The transaction failed.
    #[error(transparent)]
    Send(#[from] SendError),
    /// Signing failed.
    #[error("the quote cannot be signed: {0}")]
    Sign(#[from] alloy::signers::Error),
    /// The gateway refused the request or is unreachable.
    #[error("the gateway: {0}")]
    Gateway(String),
}

/// Changes leases on chain and signs quotes.
#[async_trait]
pub trait LeaseTransactor: Send + Sync {
    /// Changes a lease whose present facts are `facts`. Idempotent, so that it can be repeated after a crash.
    /// Returns the block of the change; `None` when an older gateway does not report it.
    ///
    /// # Errors
    /// [`LeaseActionError`].
    async fn execute(
        &self,
        lease: LeaseId,
        facts: &LeaseFacts,
        action: LeaseAction,
    ) -> Result<Option<u64>, LeaseActionError>;

    /// Signs a quote with the provider's hot key (SP-23).
    ///
    /// # Errors
    /// [`LeaseActionError`].
    async fn sign_quote(&self, terms: quote::QuoteTerms) -> Result<SignedQuote, LeaseActionError>;
}
