//! The lease API's TLS key and its pin in the registry. A rotation writes the new key, announces it, and then
//! replaces the old one, so that after a crash at any point there is a key that the registry knows.
//!
//! A pin is the hash of a TLS key. The registry has a present and a next pin for each provider, and tenants accept a
//! key that has either.

use std::path::{Path, PathBuf};

use alloy::sol_types::SolCall as _;
use iono_bindings::IProviderRegistry;
use iono_chain::{SendError, Sender};
use iono_host::market::reader::{ChainReader, ReadError};
use iono_identity::{IdentityError, Pin, ServerIdentity};
use iono_primitives::ProviderId;
use iono_telemetry::fail_point;

/// Why there is no usable TLS key.
#[derive(Debug, thiserror::Error)]
pub enum PinError {
    /// The key's file cannot be used.
    #[error("the TLS key cannot be used: {0}; restore the file, or remove it to have a new key announced")]
    Identity(#[from] IdentityError),
    /// The chain cannot be read.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// The transaction failed.
    #[error(transparent)]
    Send(#[from] SendError),
    /// The new key cannot replace the old one.
    #[error("cannot rename {from}: {source}")]
    Rename {
        /// The new key.
        from: PathBuf,
        /// The system's error.
        source: std::io::Error,
    },
}

/// Path of the TLS key that is in use.
#[must_use]
pub fn key_path(data_dir: &Path) -> PathBuf {
    data_dir.join("tls.pem")
}

/// Path of a TLS key that is being announced.
fn next_path(data_dir: &Path) -> PathBuf {
    data_dir.join("tls-next.pem")
}

/// The key to serve with. If the registry does not know it, as after the loss of the disk, it is announced first.
///
/// # Errors
/// [`PinError`].
pub async fn serving_identity(
    data_dir: &Path,
    sender: &Sender,
    reader: &ChainReader,
    me: ProviderId,
) -> Result<ServerIdentity, PinError> {
    let (current, next) = reader.pins(me).await?;
    let known = |pin: Pin| pin.0 == current || pin.0 == next;
    if next_path(data_dir).exists() && known(ServerIdentity::load_or_create(&next_path(data_dir))?.pin()) {
        promote(data_dir)?;
    }
    let identity = ServerIdentity::load_or_create(&key_path(data_dir))?;
    if !known(identity.pin()) {
        tracing::warn!(pin = %identity.pin(), "the registry does not know this machine's TLS key; announcing it");
        announce(sender, reader, me, identity.pin()).await?;
    }
    Ok(identity)
}

/// Makes a new key, announces it, and replaces the old one. A running server keeps the old key until it is given
/// the new one.
///
/// # Errors
/// [`PinError`]; a repeated call continues the rotation.
pub async fn rotate(
    data_dir: &Path,
    sender: &Sender,
    reader: &ChainReader,
    me: ProviderId,
) -> Result<Pin, PinError> {
    let next = ServerIdentity::load_or_create(&next_path(data_dir))?;
    fail_point("provider.pin.written");
    announce(sender, reader, me, next.pin()).await?;
    fail_point("provider.pin.announced");
    promote(data_dir)?;
    Ok(next.pin())
}

async fn announce(sender: &Sender, reader: &ChainReader, me: ProviderId, pin: Pin) -> Result<(), PinError> {
    let call = IProviderRegistry::rotatePinCall { provider: me.into(), next: pin.0 };
    let key = format!("pin:{:#x}", pin.0);
    // A key that comes back with its disk or from a backup may have been announced before, and is then in the sender's
    // journal. `submit_again` sends the announcement anyway.
    sender.submit_again(&key, reader.address_book().provider_registry, call.abi_encode().into()).await?;
    Ok(())
}

fn promote(data_dir: &Path) -> Result<(), PinError> {
    let from = next_path(data_dir);
    std::fs::rename(&from, key_path(data_dir)).map_err(|source| PinError::Rename { from, source })
}
