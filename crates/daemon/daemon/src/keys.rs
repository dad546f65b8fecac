//! A daemon's keys: the hot key for gas, and the BLS key for signatures.

use std::path::{Path, PathBuf};

use alloy::signers::local::PrivateKeySigner;
use anyhow::{Context as _, Result};
use iono_bls::SecretKey;
use iono_identity::{Passphrase, PassphraseSource, bls_keystore, keystore};
use serde::Deserialize;

/// Name of the systemd credential with the hot key's passphrase.
const HOT_KEY_CREDENTIAL: &str = "hot-key-passphrase";
/// Name of the systemd credential with the BLS key's passphrase.
const BLS_KEY_CREDENTIAL: &str = "bls-key-passphrase";
/// Environment variable with the path of the hot key's passphrase file.
const PASSPHRASE_VARIABLE: &str = "IONO_PASSPHRASE_FILE";

/// The `[keys]` table.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct KeysConfig {
    /// Keystore file (Web3 secret storage), mode 0600.
    pub hot_key: PathBuf,
    /// File with the hot key's passphrase; by default the file in IONO_PASSPHRASE_FILE, or else a systemd credential.
    #[serde(default)]
    pub passphrase_file: Option<PathBuf>,
}

impl KeysConfig {
    /// Opens the hot key. One that is missing is created first, with a random passphrase unless its file exists.
    ///
    /// # Errors
    /// When no passphrase file is named, or a file cannot be written or opened.
    pub async fn open_or_create(&self) -> Result<PrivateKeySigner> {
        if self.hot_key.exists() {
            return self.open().await;
        }
        let file = self.passphrase_file.as_ref().context("set keys.passphrase_file")?;
        Ok(keystore::create(&self.hot_key, &read_or_create_passphrase(file)?).await?)
    }

    /// Opens the hot key.
    ///
    /// # Errors
    /// When there is no passphrase, or the keystore cannot be opened with it.
    pub async fn open(&self) -> Result<PrivateKeySigner> {
        let source = match &self.passphrase_file {
            Some(file) => PassphraseSource::File(file.clone()),
            None if std::env::var_os(PASSPHRASE_VARIABLE).is_some() => {
                PassphraseSource::EnvFile(PASSPHRASE_VARIABLE.to_owned())
            }
            None => PassphraseSource::Credential(HOT_KEY_CREDENTIAL.to_owned()),
        };
        let passphrase = source.read().context("no passphrase: set keys.passphrase_file")?;
        Ok(keystore::open(&self.hot_key, &passphrase).await?)
    }
}

/// Opens an operator's BLS key; without `passphrase_file` its passphrase is a systemd credential.
///
/// # Errors
/// When there is no passphrase, or the keystore cannot be opened with it.
pub async fn open_operator_key(file: &Path, passphrase_file: Option<&Path>) -> Result<SecretKey> {
    let source = match passphrase_file {
        Some(file) => PassphraseSource::File(file.to_owned()),
        None => PassphraseSource::Credential(BLS_KEY_CREDENTIAL.to_owned()),
    };
    let passphrase = source.read().context("no passphrase: set operator.passphrase_file")?;
    Ok(bls_keystore::open(file, &passphrase).await?)
}

/// Opens an operator's BLS key. One that is missing is created first, as in [`KeysConfig::open_or_create`].
///
/// # Errors
/// When no passphrase file is named, or a file cannot be written or opened.
pub async fn open_or_create_operator_key(file: &Path, passphrase_file: Option<&Path>) -> Result<SecretKey> {
    if file.exists() {
        return open_operator_key(file, passphrase_file).await;
    }
    let passphrase_file = passphrase_file.context("set operator.passphrase_file")?;
    Ok(bls_keystore::create(file, &read_or_create_passphrase(passphrase_file)?).await?)
}

/// The passphrase in a file; a random one is written if the file is missing.
///
/// # Errors
/// When the file cannot be written or read.
pub fn read_or_create_passphrase(file: &Path) -> Result<Passphrase> {
    if !file.exists() {
        let passphrase = alloy::hex::encode(alloy::primitives::B256::random());
        iono_files::replace(file, iono_files::OWNER_ONLY, passphrase.as_bytes())
            .with_context(|| format!("cannot write {}", file.display()))?;
    }
    Ok(PassphraseSource::File(file.to_owned()).read()?)
}
