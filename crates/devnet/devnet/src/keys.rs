//! The keys of a devnet's parties. They are random, and each lies in a keystore beside its passphrase.

use std::path::Path;

use alloy::primitives::{Address, hex};
use iono_error::{Error, ErrorContext as _, ErrorKind, Result};
use iono_identity::{Passphrase, keystore};

/// The account of the key `NAME.json` in a folder. If the key is missing, it is made, with `NAME.passphrase`.
pub(crate) async fn ensure(folder: &Path, name: &str) -> Result<Address> {
    ensure_at(&folder.join(format!("{name}.json")), &folder.join(format!("{name}.passphrase"))).await
}

/// As [`ensure`], for files with any names.
pub(crate) async fn ensure_at(key_file: &Path, passphrase_file: &Path) -> Result<Address> {
    if key_file.exists() {
        return account_of(key_file);
    }
    if let Some(folder) = key_file.parent() {
        iono_private_files::private_dir(folder)?;
    }
    // The passphrase is written first, so that an interruption leaves no key without one.
    let passphrase = hex::encode(rand::random::<[u8; 32]>());
    iono_private_files::write_private(passphrase_file, passphrase.as_bytes())?;
    let key = keystore::create(key_file, &Passphrase::new(passphrase)).await;
    Ok(key.or_fail(ErrorKind::Setup, "cannot make a key")?.address())
}

pub(crate) fn account_of(key_file: &Path) -> Result<Address> {
    let account = keystore::address(key_file).or_fail(ErrorKind::Setup, "cannot read a key of the devnet")?;
    account.ok_or_else(|| Error::new(ErrorKind::Setup, format!("{} names no account", key_file.display())))
}
