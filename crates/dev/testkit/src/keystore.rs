//! Keystores of tests, with their passphrase files.

use std::fs::{self, OpenOptions};
use std::io::Write as _;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

use alloy::signers::local::PrivateKeySigner;
use anyhow::{Context as _, Result};
use iono_bls::SecretKey;
use iono_identity::Passphrase;

const PASSPHRASE: &str = "correct horse";

/// The files `NAME.json` and `NAME.passphrase` of a key.
#[derive(Debug, Clone)]
pub struct Keystore {
    /// The encrypted key.
    pub file: PathBuf,
    /// The file with its passphrase.
    pub passphrase_file: PathBuf,
}

impl Keystore {
    /// The paths of the keystore with this name in a folder.
    #[must_use]
    pub fn named(dir: &Path, name: &str) -> Self {
        Self {
            file: dir.join(format!("{name}.json")),
            passphrase_file: dir.join(format!("{name}.passphrase")),
        }
    }

    /// Writes the keystore of an Ethereum key.
    ///
    /// # Errors
    /// When the keystore exists, or a file cannot be written.
    pub async fn write(dir: &Path, name: &str, key: &PrivateKeySigner) -> Result<Self> {
        let keystore = Self::named(dir, name);
        write_secret(&keystore.passphrase_file, PASSPHRASE)?;
        let secret = hex::encode(key.to_bytes());
        iono_identity::keystore::import_key(&keystore.file, &secret, &Passphrase::new(PASSPHRASE)).await?;
        Ok(keystore)
    }

    /// Writes the keystore of an operator's BLS key.
    ///
    /// # Errors
    /// As [`Keystore::write`].
    pub async fn write_bls(dir: &Path, name: &str, secret: &SecretKey) -> Result<Self> {
        let keystore = Self::named(dir, name);
        write_secret(&keystore.passphrase_file, PASSPHRASE)?;
        iono_identity::bls_keystore::store(&keystore.file, secret.clone(), &Passphrase::new(PASSPHRASE))
            .await?;
        Ok(keystore)
    }

    /// The settings with which a table of a configuration file, such as `operator`, names this key.
    #[must_use]
    pub fn settings(&self, table: &str) -> String {
        let file = self.file.display();
        let passphrase_file = self.passphrase_file.display();
        format!("[{table}]\nkey = '{file}'\npassphrase_file = '{passphrase_file}'\n")
    }

    /// The options with which a command of `provider` takes this key as the owner's.
    #[must_use]
    pub fn owner_options(&self) -> [String; 2] {
        [
            format!("--owner-key={}", self.file.display()),
            format!("--owner-passphrase-file={}", self.passphrase_file.display()),
        ]
    }
}

/// Writes a file that only its owner can read, since the programs warn of or refuse any other secret.
///
/// # Errors
/// When it cannot be written.
pub fn write_secret(path: &Path, text: &str) -> Result<()> {
    if let Some(folder) = path.parent() {
        fs::create_dir_all(folder)?;
    }
    let opened = OpenOptions::new().write(true).create(true).truncate(true).mode(0o600).open(path);
    let mut file = opened.with_context(|| format!("cannot write {}", path.display()))?;
    Ok(file.write_all(text.as_bytes())?)
}
