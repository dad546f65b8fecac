//! The keystore of the hot key, with the keys that it has replaced.
//!
//! Running leases go on needing a replaced key: for their private networks, for the fingerprints of their containers,
//! and as nodes of functions. So the keystore has one more field, with the former keys encrypted by the newest. One
//! atomic write then replaces a key, and one file is still all that a backup or a Secret of Kubernetes needs.

#[cfg(test)]
mod tests;

use std::fs;
use std::io::Write as _;
use std::os::unix::fs::{MetadataExt as _, fchown};
use std::path::Path;

use alloy::primitives::{Address, Bytes};
use alloy::signers::local::PrivateKeySigner;
use anyhow::{Context as _, Result};
use iono_bindings::AddressBook;
use iono_identity::{Passphrase, keystore};
use iono_primitives::{LeaseId, ProviderId};
use iono_runtime::{Owner, Vault};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::{vault, vault_secret};

const FIELD: &str = "replaced";
const KEY_BYTES: usize = 32;
/// Former keys are sealed like a manifest, under a number that no lease has.
const NO_LEASE: LeaseId = LeaseId(0);

#[derive(Serialize, Deserialize)]
struct Replaced {
    provider: ProviderId,
    keys: Bytes,
}

/// The keys in a keystore.
#[derive(Clone)]
pub struct KeyFile {
    /// The keystore's own key. The registry names it once the owner has signed the replacement.
    pub newest: PrivateKeySigner,
    /// The keys that the newest one has replaced, the oldest first.
    pub former: Vec<PrivateKeySigner>,
    /// The provider whose key was replaced.
    pub provider: Option<ProviderId>,
}

impl KeyFile {
    /// Decrypts all keys.
    ///
    /// # Errors
    /// When the file cannot be read or is damaged, or the passphrase is wrong.
    pub async fn open(path: &Path, passphrase: &Passphrase) -> Result<Self> {
        let newest = keystore::open(path, passphrase).await?;
        let Some(replaced) = read_replaced(path)? else {
            return Ok(Self { newest, former: Vec::new(), provider: None });
        };
        let plain = seal_of(&newest).open(NO_LEASE, &replaced.keys).ok().with_context(|| damaged(path))?;
        let former = plain.chunks(KEY_BYTES).map(PrivateKeySigner::from_slice).collect::<Result<_, _>>()?;
        Ok(Self { newest, former, provider: Some(replaced.provider) })
    }

    /// Writes the file in one step. It keeps its owner, and a link to it stays a link.
    pub(crate) async fn write(&self, path: &Path, passphrase: &Passphrase) -> Result<()> {
        let path = path.canonicalize().unwrap_or_else(|_| path.to_owned());
        let plain_keystore = keystore::to_json(&path, &self.newest, passphrase).await?;
        let mut fields: Map<String, Value> = serde_json::from_str(&plain_keystore)?;
        if let Some(provider) = self.provider {
            let plain: Vec<u8> = self.former.iter().flat_map(|key| key.to_bytes().0).collect();
            let keys = seal_of(&self.newest).seal(NO_LEASE, &plain).into();
            fields.insert(FIELD.to_owned(), serde_json::to_value(Replaced { provider, keys })?);
        }
        let written = iono_files::replace_with(&path, iono_files::OWNER_ONLY, |file| {
            if let Ok(before) = fs::metadata(&path) {
                fchown(&*file, Some(before.uid()), None)?;
            }
            file.write_all(&serde_json::to_vec(&fields)?)
        });
        written.with_context(|| format!("cannot write {}", path.display()))
    }

    /// All keys, the oldest first.
    pub fn all(&self) -> impl Iterator<Item = &PrivateKeySigner> {
        self.former.iter().chain([&self.newest])
    }

    pub(crate) fn addresses(&self) -> Vec<Address> {
        self.all().map(PrivateKeySigner::address).collect()
    }

    pub(crate) fn find(&self, address: Address) -> Option<&PrivateKeySigner> {
        self.all().find(|key| key.address() == address)
    }

    /// The vault of the provider's leases. It seals with the newest key, and knows the former ones.
    #[must_use]
    pub fn vault(&self, book: &AddressBook, me: ProviderId) -> Vault {
        let oldest = vault(self.former.first().unwrap_or(&self.newest), book, me);
        self.all().skip(1).fold(oldest, |former, key| former.replaced_by(&vault_secret(key)))
    }
}

/// The provider whose key this keystore has replaced, if any. This needs no passphrase.
pub(crate) fn provider_of_keystore(path: &Path) -> Result<Option<ProviderId>> {
    Ok(read_replaced(path)?.map(|replaced| replaced.provider))
}

fn read_replaced(path: &Path) -> Result<Option<Replaced>> {
    let field = keystore::field(path, FIELD)?;
    field.map(serde_json::from_value).transpose().with_context(|| damaged(path))
}

fn seal_of(key: &PrivateKeySigner) -> Vault {
    Vault::new(&vault_secret(key), Owner { chain_id: 0, registry: Address::ZERO, provider: ProviderId(0) })
}

fn damaged(path: &Path) -> String {
    format!("the field `{FIELD}` of {} is damaged; restore the file from a backup", path.display())
}
