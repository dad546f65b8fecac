//! The account, the certificates and the recent orders, in a folder for each authority.

use std::fs;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, ensure};
use instant_acme::AccountCredentials;
use iono_proxy::tls::Certificate;
use iono_time::unix_now;
use serde::de::DeserializeOwned;

use crate::limits::RateLimits;

const ACCOUNT_FILE: &str = "account.json";
const LIMITS_FILE: &str = "orders.json";
/// Name of the folder that has a file with chain and key for each host name.
const CERTIFICATES: &str = "certificates";

/// The folders that orders write to, given the authority's own.
#[must_use]
pub fn written_folders(folder: &Path) -> [PathBuf; 2] {
    [folder.to_owned(), folder.join(CERTIFICATES)]
}

/// Checks the account in an authority's folder, if there is one. This writes nothing.
///
/// # Errors
/// When the account is damaged.
pub fn verify_account(folder: &Path) -> Result<()> {
    let account = folder.join(ACCOUNT_FILE);
    ensure!(
        !account.exists() || Store(folder.to_owned()).account().is_some(),
        "{} is damaged; restore it, or remove it to get a new account",
        account.display()
    );
    Ok(())
}

fn unwritable(path: &Path) -> String {
    format!("{} cannot be written; check its disk, its owner and its permissions", path.display())
}

pub(crate) struct Store(PathBuf);

impl Store {
    /// Opens the folder, and deletes certificates that have expired.
    pub(crate) fn open(folder: PathBuf) -> Result<Self> {
        let certificates = folder.join(CERTIFICATES);
        let created = fs::DirBuilder::new().recursive(true).mode(0o700).create(&certificates);
        created.with_context(|| unwritable(&certificates))?;
        let store = Self(folder);
        for entry in fs::read_dir(certificates)?.flatten() {
            if store
                .certificate(&entry.file_name().to_string_lossy())
                .is_some_and(|stored| stored.not_after() < unix_now())
            {
                drop(fs::remove_file(entry.path()));
            }
        }
        Ok(store)
    }

    /// Reads a stored file; `None` if it is missing or damaged, so that it is made anew.
    fn read<T: DeserializeOwned>(&self, name: &str) -> Option<T> {
        serde_json::from_slice(&fs::read(self.0.join(name)).ok()?).ok()
    }

    fn write(&self, name: &str, bytes: &[u8]) -> Result<()> {
        iono_files::replace(&self.0.join(name), iono_files::OWNER_ONLY, bytes)
            .with_context(|| unwritable(&self.0.join(name)))
    }

    pub(crate) fn account(&self) -> Option<AccountCredentials> {
        self.read(ACCOUNT_FILE)
    }

    pub(crate) fn save_account(&self, account: &AccountCredentials) -> Result<()> {
        self.write(ACCOUNT_FILE, &serde_json::to_vec(account)?)
    }

    pub(crate) fn limits(&self) -> RateLimits {
        self.read(LIMITS_FILE).unwrap_or_default()
    }

    pub(crate) fn save_limits(&self, limits: &RateLimits) -> Result<()> {
        self.write(LIMITS_FILE, &serde_json::to_vec(limits)?)
    }

    pub(crate) fn certificate(&self, host: &str) -> Option<Certificate> {
        let pem = fs::read(self.0.join(CERTIFICATES).join(host)).ok()?;
        Certificate::parse(&pem, &pem).ok()
    }

    pub(crate) fn save_certificate(&self, host: &str, pem: &str) -> Result<()> {
        self.write(&format!("{CERTIFICATES}/{host}"), pem.as_bytes())
    }
}
