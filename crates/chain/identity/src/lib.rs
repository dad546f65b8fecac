//! Authentication for the lease API: TLS keys bound to wallets (escrow accounts), pins (hashes) of providers' keys,
//! delegates; and the daemons' Ethereum keys. No certificate authority, no trust on first use, no session resumption
//! (SP-28).
//!
//! - A tenant's wallet signs an [`Authorisation`] of a temporary TLS key, which [`ClientIdentity`] puts into the
//!   client certificate. The provider's [`Authenticator`] checks it against the chain ([`Access`]) for every
//!   request.
//! - A provider has a [`ServerIdentity`]. Clients trust only its [`Pin`], which is stored in `ProviderRegistry`.
//! - [`Session`] ends open shells and streams as soon as the caller loses access.
//! - [`keystore`] stores Ethereum keys, [`passphrase`] reads their passphrases.

pub mod access;
pub mod authenticate;
pub mod authorisation;
pub mod bls_keystore;
pub mod client;
pub mod keystore;
mod keystore_file;
mod mnemonic;
pub mod passphrase;
pub mod pin;
mod private_file;
pub mod refusal;
mod sealed_key;
pub mod server;
pub mod session;
pub mod tls;

pub use access::{Access, LeaseParty, Rights, Unreachable};
pub use authenticate::{Authenticator, Caller, Need};
pub use authorisation::{Authorisation, Domain};
pub use client::{ClientIdentity, IdentityRequest, UnsignedIdentity};
pub use passphrase::{Passphrase, PassphraseSource};
pub use pin::Pin;
pub use private_file::read_secret;
pub use refusal::Refusal;
pub use server::ServerIdentity;
pub use session::Session;
pub use tls::{client_config, peer_client_config, peer_server_config, server_config};

/// Why a key, certificate or keystore could not be created, read or used.
#[derive(Debug, thiserror::Error)]
pub enum IdentityError {
    /// A file could not be read or written.
    #[error("{path}: {source}")]
    File {
        /// The file.
        path: String,
        /// The system's error.
        source: std::io::Error,
    },
    /// A key, certificate or other input is invalid.
    #[error("{what}: {why}")]
    Invalid {
        /// What was read, such as a file's name.
        what: String,
        /// Why it is refused.
        why: String,
    },
    /// The certificate library could not create a key or certificate.
    #[error("cannot make a certificate: {0}")]
    Certificate(#[from] rcgen::Error),
    /// rustls refused the key or certificate.
    #[error("TLS does not accept the key: {0}")]
    Tls(#[from] rustls::Error),
    /// The wallet's signer failed.
    #[error("the account did not sign: {0}")]
    Signer(#[from] alloy::signers::Error),
    /// The keystore's passphrase is wrong, or the file is damaged.
    #[error("{path}: cannot be decrypted: {why}")]
    Decrypt {
        /// The keystore.
        path: String,
        /// The reason.
        why: String,
    },
    /// A blocking task was cancelled, as at shutdown.
    #[error("interrupted")]
    Interrupted,
}

impl IdentityError {
    pub(crate) fn file(path: &std::path::Path, source: std::io::Error) -> Self {
        Self::File { path: path.display().to_string(), source }
    }

    pub(crate) fn invalid(what: impl Into<String>, why: impl Into<String>) -> Self {
        Self::Invalid { what: what.into(), why: why.into() }
    }
}
