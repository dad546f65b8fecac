//! Reasons to refuse a caller, each with a stable code, a message and a hint.

use alloy::primitives::Address;
use iono_primitives::{LeaseId, WalletId};

/// Why a connection or request was refused. The message names the failed check, and [`Refusal::hint`] how to fix
/// it.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// No client certificate was shown.
    #[error("no client certificate was shown")]
    NoCertificate,
    /// The certificate cannot be read.
    #[error("the client certificate cannot be read: {0}")]
    BadCertificate(&'static str),
    /// The certificate carries no authorisation.
    #[error("the client certificate carries no account's authorisation")]
    NoAuthorisation,
    /// The authorisation cannot be read.
    #[error("the certificate's authorisation cannot be read: {0}")]
    BadAuthorisation(&'static str),
    /// The authorisation is for another chain.
    #[error("the authorisation is for chain {theirs}, this provider serves chain {ours}")]
    WrongChain {
        /// Chain id in the authorisation.
        theirs: u64,
        /// Chain id served here.
        ours: u64,
    },
    /// The authorisation is for another deployment on this chain.
    #[error("the authorisation names the registry {theirs}, this provider goes by {ours}")]
    WrongRegistry {
        /// LeaseAccess in the authorisation.
        theirs: Address,
        /// LeaseAccess here.
        ours: Address,
    },
    /// The authorisation was made for another TLS key.
    #[error("the authorisation is for another TLS key than the certificate's")]
    WrongKey,
    /// The authorisation is not valid yet.
    #[error("the authorisation is valid from unix time {not_before}, it is {now} here")]
    NotYetValid {
        /// First second of validity.
        not_before: u64,
        /// The provider's clock.
        now: u64,
    },
    /// The authorisation has expired.
    #[error("the authorisation expired at unix time {expiry}, it is {now} here")]
    Expired {
        /// Last second of validity.
        expiry: u64,
        /// The provider's clock.
        now: u64,
    },
    /// The authorisation's lifetime is longer than this provider accepts.
    #[error("the authorisation lasts {lifetime} s, at most {limit} s are accepted")]
    TooLong {
        /// The authorisation's lifetime, in seconds.
        lifetime: u64,
        /// The longest lifetime that this provider accepts, in seconds.
        limit: u64,
    },
    /// The account did not sign the authorisation.
    #[error("the authorisation is not signed by {account}")]
    BadSignature {
        /// The account that should have signed.
        account: Address,
    },
    /// The wallet's owner has revoked the authorisation.
    #[error(
        "the authorisation was revoked: it carries nonce {theirs}, escrow account {wallet} is at nonce {ours}"
    )]
    Revoked {
        /// The wallet.
        wallet: WalletId,
        /// Nonce in the authorisation.
        theirs: u64,
        /// Nonce on chain.
        ours: u64,
    },
    /// The account is neither owner nor delegate of the wallet.
    #[error("{account} is neither the owner of escrow account {wallet} nor a delegate of it")]
    NotAllowed {
        /// The account that signed.
        account: Address,
        /// The wallet.
        wallet: WalletId,
    },
    /// The account has no write access.
    #[error("{account} may only read")]
    ReadOnly {
        /// The account that signed.
        account: Address,
    },
    /// The authorisation is limited to another lease.
    #[error("the authorisation is for lease {theirs} alone, not for lease {asked}")]
    WrongLease {
        /// Lease in the authorisation.
        theirs: LeaseId,
        /// Lease in the request.
        asked: LeaseId,
    },
    /// The lease belongs to another wallet.
    #[error("lease {lease} does not belong to escrow account {wallet}")]
    ForeignLease {
        /// The lease.
        lease: LeaseId,
        /// The caller's wallet.
        wallet: WalletId,
    },
    /// This provider has no such lease.
    #[error("this provider has no lease {0}")]
    UnknownLease(LeaseId),
    /// The lease is closed.
    #[error("lease {0} is closed")]
    LeaseClosed(LeaseId),
    /// The chain cannot be queried at the moment.
    #[error("the chain cannot be asked at the moment: {0}")]
    Unreachable(String),
    /// A contract wallet did not answer in time.
    #[error("the contract account {account} did not answer in time whether it signed")]
    SlowWallet {
        /// The contract.
        account: Address,
    },
}

impl Refusal {
    /// A stable name for programs.
    #[must_use]
    pub fn code(&self) -> &'static str {
        match self {
            Self::NoCertificate => "no_certificate",
            Self::BadCertificate(_) => "bad_certificate",
            Self::NoAuthorisation => "no_authorisation",
            Self::BadAuthorisation(_) => "bad_authorisation",
            Self::WrongChain { .. } => "wrong_chain",
            Self::WrongRegistry { .. } => "wrong_registry",
            Self::WrongKey => "wrong_key",
            Self::NotYetValid { .. } => "not_yet_valid",
            Self::Expired { .. } => "expired",
            Self::TooLong { .. } => "too_long",
            Self::BadSignature { .. } => "bad_signature",
            Self::Revoked { .. } => "revoked",
            Self::NotAllowed { .. } => "not_allowed",
            Self::ReadOnly { .. } => "read_only",
            Self::WrongLease { .. } => "wrong_lease",
            Self::ForeignLease { .. } => "foreign_lease",
            Self::UnknownLease(_) => "unknown_lease",
            Self::LeaseClosed(_) => "lease_closed",
            Self::Unreachable(_) => "chain_unreachable",
            Self::SlowWallet { .. } => "wallet_timeout",
        }
    }

    /// How to fix the problem.
    #[must_use]
    pub fn hint(&self) -> &'static str {
        match self {
            Self::NoCertificate => {
                "show a client certificate that your key authorised; `iono` makes one and keeps it as a PEM file"
            }
            Self::BadCertificate(_) | Self::NoAuthorisation | Self::BadAuthorisation(_) => {
                "make a new client certificate with this version of `iono`"
            }
            Self::WrongChain { .. } | Self::WrongRegistry { .. } => {
                "use the address book and RPC of the chain that the lease is on"
            }
            Self::WrongKey => {
                "make a new client certificate; an authorisation cannot be moved to another key"
            }
            Self::NotYetValid { .. } => "set the clocks right: they may differ by two minutes",
            Self::Expired { .. } => "make a new client certificate; if it is new, set the clock right",
            Self::TooLong { .. } => "make a client certificate with a shorter lifetime",
            Self::BadSignature { .. } => "sign as the escrow account's owner or a delegate, for this chain",
            Self::Revoked { .. } => {
                "make a new client certificate; it takes the escrow account's present nonce"
            }
            Self::NotAllowed { .. } => {
                "sign as the escrow account's present owner, or have the owner make you a delegate"
            }
            Self::ReadOnly { .. } => {
                "ask the escrow account's owner for a delegation with write access, and make a certificate with it"
            }
            Self::WrongLease { .. } => "make a client certificate for this lease or for all leases",
            Self::ForeignLease { .. } => "use the escrow account that pays for this lease",
            Self::UnknownLease(_) => "check the lease's number and its provider's endpoint with `iono ps`",
            Self::LeaseClosed(_) => "logs and status can still be read; deploy again for a new lease",
            Self::Unreachable(_) | Self::SlowWallet { .. } => "try again in a few seconds",
        }
    }

    /// The HTTP status: 401 not authenticated, 403 not allowed, 404 unknown lease, 410 closed lease, 503 try
    /// again.
    #[must_use]
    pub fn status(&self) -> u16 {
        match self {
            Self::NotAllowed { .. }
            | Self::ReadOnly { .. }
            | Self::WrongLease { .. }
            | Self::ForeignLease { .. } => 403,
            Self::UnknownLease(_) => 404,
            Self::LeaseClosed(_) => 410,
            Self::Unreachable(_) | Self::SlowWallet { .. } => 503,
            _ => 401,
        }
    }

    /// Whether the check could not be completed. A retry may succeed, and open sessions are kept.
    #[must_use]
    pub fn is_transient(&self) -> bool {
        self.status() == 503
    }
}
