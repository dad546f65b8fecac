//! The snapshot from which a new lease starts. The lease's manifest names the snapshot, so that an interrupted
//! deployment finds it again.

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use iono_client::{Error, ErrorKind, Manifest, Result};
use iono_lease_api::{RESTORE_VARIABLE, restore_source};
use iono_storage::Vault;

use crate::name::SnapshotName;
use crate::series::Series;
use crate::volumes::declared_volumes;

/// A snapshot and its vault. In a manifest it is the text `NAME/NUMBER@VAULT`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Origin {
    /// The snapshot.
    pub snapshot: SnapshotName,
    /// The name of the vault that has it.
    pub vault: String,
}

impl Origin {
    /// Names the snapshot in the manifest. A snapshot that is missing, or does not fit the manifest's volumes, is
    /// refused here, before anything is paid.
    pub async fn write_into(
        &self,
        manifest: Manifest,
        open_vault: impl Future<Output = Result<Arc<Vault>>>,
    ) -> Result<Manifest> {
        let deployment = manifest.parse()?;
        let services = || deployment.services.iter().map(|entry| &entry.service);
        if services().any(|service| service.sealed) {
            let why = "a sealed lease takes no files, so it cannot start from a snapshot";
            return Err(Error::new(ErrorKind::Manifest, why));
        }
        let declared = declared_volumes(services())?;
        let vault = open_vault.await?;
        let series = Series::new(Arc::clone(&vault), &self.snapshot.series)?;
        let snapshot = series.find(self.snapshot.number).await?;
        vault.close().await;
        snapshot.require_fit(&declared)?;
        let numbered = Self { snapshot: snapshot.name(), vault: self.vault.clone() };
        Ok(manifest.restored_from(&numbered.to_string()))
    }

    /// Refuses a manifest that already names a snapshot. Otherwise the author of a manifest could have one of the
    /// tenant's snapshots restored into the author's own image.
    pub fn require_none_in(manifest: &Manifest) -> Result<()> {
        let deployment = manifest.parse()?;
        if restore_source(deployment.services.iter().map(|entry| &entry.service)).is_none() {
            return Ok(());
        }
        let why =
            format!("the manifest has the variable {RESTORE_VARIABLE}, so it would wait for a snapshot");
        Err(Error::new(ErrorKind::Manifest, why)
            .hint("remove the variable, and name a snapshot with --from or a request's `snapshot`"))
    }
}

impl FromStr for Origin {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self> {
        let unknown = || Error::new(ErrorKind::Manifest, format!("{RESTORE_VARIABLE} names no snapshot"));
        let (snapshot, vault) = text.split_once('@').ok_or_else(unknown)?;
        Ok(Self { snapshot: snapshot.parse().map_err(|_| unknown())?, vault: vault.to_owned() })
    }
}

impl fmt::Display for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}@{}", self.snapshot, self.vault)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_origin_has_a_snapshot_and_a_vault_of_any_name() {
        let origin: Origin = "db/3@team@home".parse().unwrap();
        assert_eq!((origin.snapshot.number, origin.vault.as_str()), (Some(3), "team@home"));
        assert_eq!(origin.to_string(), "db/3@team@home");
        for text in ["controller", "db/x@default", "@default"] {
            assert!(text.parse::<Origin>().is_err(), "{text}");
        }
    }
}
