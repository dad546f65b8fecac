//! `iono storage key`: S3 keys that are limited to one bucket or folder of a vault, and to reading, writing or
//! appending.

use std::sync::Arc;

use iono_client::Result;
use iono_s3::{LimitedKey, Permission};
use iono_storage::Vault;
use serde::Serialize;

use super::view::printable_name;
use crate::args::storage::{KeyCommand, KeyPermission};
use crate::commands::text::date;
use crate::output::{Output, Report, table};

#[derive(Serialize)]
struct KeyWithSecret {
    #[serde(flatten)]
    key: LimitedKey,
    secret_key: String,
}

pub(super) async fn run(output: &Output, vault: &Arc<Vault>, command: KeyCommand) -> Result<Report> {
    match command {
        KeyCommand::Add { name, scope, permission } => {
            let permission = match permission {
                KeyPermission::Read => Permission::Read,
                KeyPermission::Write => Permission::Write,
                KeyPermission::Append => Permission::Append,
            };
            let key = LimitedKey::add(vault, &name, scope, permission).await?;
            output.note(&format!("the key {name} may {} in {}", permission.name(), key.rights.scope));
            Ok(credentials(vault, key))
        }
        KeyCommand::Show { name } => Ok(credentials(vault, LimitedKey::named(vault, &name).await?)),
        KeyCommand::Ls => Ok(list(output, &LimitedKey::all(vault).await?)),
        KeyCommand::Revoke { name } => {
            let key = LimitedKey::named(vault, &name).await?;
            key.revoke(vault).await?;
            Ok(Report::new(&key, format!("the key {name} is revoked")))
        }
    }
}

fn credentials(vault: &Vault, key: LimitedKey) -> Report {
    let secret_key = key.secret_key(vault);
    let text = format!("export AWS_ACCESS_KEY_ID={} AWS_SECRET_ACCESS_KEY={secret_key}", key.access_key);
    Report::new(&KeyWithSecret { key, secret_key }, text)
}

fn list(output: &Output, keys: &[LimitedKey]) -> Report {
    if keys.is_empty() {
        output.note("the vault has no limited keys; `iono storage key add` makes one");
        return Report::new(&keys, "");
    }
    let rows = keys.iter().map(|key| {
        let permission = key.rights.permission.name().to_owned();
        vec![
            key.name.clone(),
            permission,
            printable_name(&key.rights.scope),
            key.access_key.clone(),
            date(key.created_at),
        ]
    });
    Report::new(&keys, table(&["NAME", "PERMISSION", "IN", "ACCESS KEY", "CREATED"], rows))
}
