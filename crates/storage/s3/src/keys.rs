//! Limited keys: S3 credentials that work only for one bucket or prefix. Each is stored in the vault as an empty object
//! with an internal name (its record), so all servers of a vault know the same keys.

use std::sync::Arc;

use alloy_primitives::hex;
use axum::http::Extensions;
use iono_client::lease::check_name;
use iono_client::{Error, ErrorKind, Result};
use iono_storage::{Condition, Vault, Write, WriteError, now};
use iono_vault::{Change, Object, ObjectName};
use serde::{Deserialize, Serialize};

use crate::names::{KEYS, internal_name};
use crate::rights::{Permission, Rights};

/// A key also has an empty record that is named by this prefix and the owner's name for the key. That record keeps two
/// machines from giving out the same name twice.
const KEY_NAMES: &str = "/s3-key-names/";
/// The header of a key's record that has the key as JSON.
const HEADER: &str = "key";

/// An S3 key for one bucket or prefix.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[non_exhaustive]
pub struct LimitedKey {
    /// The owner's name for the key.
    pub name: String,
    /// The name by which requests know it. It is random, so a later key of the same name has another secret.
    pub access_key: String,
    /// What the key may do, and where.
    #[serde(flatten)]
    pub rights: Rights,
    /// When the key was made, in unix seconds.
    pub created_at: u64,
}

impl LimitedKey {
    /// Makes a key for the objects whose `BUCKET/KEY` begins with `scope`.
    pub async fn add(
        vault: &Arc<Vault>,
        name: &str,
        scope: ObjectName,
        permission: Permission,
    ) -> Result<Self> {
        check_name(name)?;
        let key = Self {
            name: name.to_owned(),
            access_key: format!("IONK{}", hex::encode_upper(rand::random::<[u8; 8]>())),
            rights: Rights { scope, permission },
            created_at: now(),
        };
        let mut record = Object::empty(key.created_at);
        record.headers.insert(HEADER.to_owned(), serde_json::json!(key).to_string());
        let mut write = Write::default();
        write.require(Condition::Absent(name_record(name)));
        write.change(Change::Put(name_record(name), Object::empty(key.created_at)));
        write.change(Change::Put(key_record(&key.access_key), record));
        match vault.write(write).await {
            Ok(()) => Ok(key),
            Err(WriteError::Unmet(_)) => {
                Err(Error::new(ErrorKind::Usage, format!("the vault has a key named {name} already"))
                    .hint("take another name, or revoke that key first"))
            }
            Err(failure) => Err(failure.into()),
        }
    }

    /// All keys of a vault, by their names.
    pub async fn all(vault: &Vault) -> Result<Vec<Self>> {
        vault.catch_up().await?;
        let mut keys = Vec::new();
        for entry in vault.list_all(KEYS).await? {
            keys.extend(Self::read(vault, &entry.name).await?);
        }
        keys.sort_by(|one, other| one.name.cmp(&other.name));
        Ok(keys)
    }

    /// The key of this name. It is an error if there is none.
    pub async fn named(vault: &Vault, name: &str) -> Result<Self> {
        Self::all(vault).await?.into_iter().find(|key| key.name == name).ok_or_else(|| {
            Error::new(ErrorKind::NotFound, format!("the vault has no key named {name}"))
                .hint("`iono storage key ls` lists them")
        })
    }

    /// Revokes the key at every server of the vault, also for the writes whose bodies are still arriving.
    pub async fn revoke(&self, vault: &Arc<Vault>) -> Result<()> {
        let mut write = Write::default();
        write.require(self.unrevoked());
        write.change(Change::Delete(key_record(&self.access_key)));
        write.change(Change::Delete(name_record(&self.name)));
        match vault.write(write).await {
            // Another command has revoked it, and its name may be a new key's by now.
            Ok(()) | Err(WriteError::Unmet(_)) => Ok(()),
            Err(failure) => Err(failure.into()),
        }
    }

    /// The key's secret, which follows from the vault's keys and does not reveal them.
    #[must_use]
    pub fn secret_key(&self, vault: &Vault) -> String {
        let secret =
            blake3::keyed_hash(&vault.secret("ionosphere s3 limited key 1"), self.access_key.as_bytes());
        hex::encode(&secret.as_bytes()[..20])
    }

    /// The condition of a write that must not be made after the key's revocation.
    fn unrevoked(&self) -> Condition {
        Condition::Exists(key_record(&self.access_key))
    }

    /// The key as this machine's index has it.
    pub(crate) async fn find(vault: &Vault, access_key: &str) -> Result<Option<Self>> {
        Self::read(vault, &key_record(access_key)).await
    }

    /// Reads a key's record. A key with a permission of a later release counts as missing.
    async fn read(vault: &Vault, record: &ObjectName) -> Result<Option<Self>> {
        let record = vault.object(record).await?;
        Ok(record.and_then(|record| serde_json::from_str(record.headers.get(HEADER)?).ok()))
    }
}

/// Makes a write fail if its key is revoked before the commit. A key is checked before its request's body. A thief
/// could hold the end of the body back for days, and so replace or remove objects after the owner has revoked the key
/// and restored them. So the commit checks the key again.
pub(crate) fn require_unrevoked(request: &Extensions, write: &mut Write) {
    if let Some(key) = request.get::<LimitedKey>() {
        write.require(key.unrevoked());
    }
}

fn key_record(access_key: &str) -> ObjectName {
    internal_name(&format!("{KEYS}{access_key}"))
}

fn name_record(name: &str) -> ObjectName {
    internal_name(&format!("{KEY_NAMES}{name}"))
}
