//! The vault of a service with volumes. It has nothing but that service's snapshots, since the controller's credential
//! opens all of it. Its name follows from the service's, so the owner's key alone finds it.

use std::sync::Arc;

use futures::TryStreamExt as _;
use iono_client::{Client, Error, ErrorKind, Result};
use iono_service_rules::succession::Roles;
use iono_snapshots::{Method, Series, Snapshot, declared_volumes, take};
use iono_storage::{Access, InitOptions, Vault};
use iono_time::unix_now;
use serde::{Deserialize, Serialize};

use crate::description::Description;
use crate::service_key::ServiceKey;

const ROLES_FILE: &str = "roles.json";

/// The roles of the replicas, as they are stored beside the snapshots.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct StoredRoles {
    #[serde(flatten)]
    pub(crate) roles: Roles,
    /// Unix seconds.
    pub(crate) written_at: u64,
    /// Says which writes the last handover has had to give up.
    pub(crate) loss: Option<String>,
}

impl StoredRoles {
    pub(crate) async fn read(series: &Series) -> Result<Self> {
        series.vault().catch_up().await?;
        Ok(series.read_document(ROLES_FILE).await?.unwrap_or_default())
    }

    pub(crate) async fn write(series: &Series, roles: Roles, loss: Option<String>) -> Result<Self> {
        let stored = Self { roles, written_at: unix_now(), loss };
        series.write_document(ROLES_FILE, &stored).await?;
        Ok(stored)
    }
}

/// The name of a service's vault.
pub fn name(service: &str) -> String {
    format!("service-{service}")
}

/// Creates the vault of a description with snapshots unless it exists, and adds its credential. `access` has the
/// vault's [`name`].
pub async fn provide(
    description: &mut Description,
    access: &Access,
    options: &InitOptions,
    note: &(dyn Fn(&str) + Sync),
) -> Result<()> {
    let Some(snapshots) = description.snapshots.as_mut().filter(|snapshots| snapshots.credential.is_empty())
    else {
        return Ok(());
    };
    let vault = match Vault::open(access).await {
        // This also continues a creation that was interrupted.
        Err(_) if options.indexer.is_some() => Vault::init(access, options, note).await?,
        Err(error) if error.kind == ErrorKind::NotFound => {
            return Err(Error::new(
                ErrorKind::Usage,
                format!("the snapshots need the vault {}", access.name),
            )
            .hint("nothing is paid; --vault-indexer and --vault-deposit create it"));
        }
        opened => opened?,
    };
    let series = Series::new(Arc::new(vault), &description.name)?;
    require_nothing_else(&series, &access.name).await?;
    let latest = series.latest().await?;
    series.vault().close().await;
    if let Some(latest) = latest {
        latest.require_fit(&declared_volumes(&description.workload.manifest.lease.services)?)?;
        note(&format!(
            "the vault {} has snapshots up to {}, so the service keeps its data",
            access.name,
            latest.name()
        ));
    }
    snapshots.credential = access.credential().await?.to_text().to_string();
    Ok(())
}

async fn require_nothing_else(series: &Series, vault_name: &str) -> Result<()> {
    let mut entries = series.vault().entries("");
    while let Some(entry) = entries.try_next().await? {
        if !entry.name.to_string().starts_with(&series.prefix()) {
            let why = format!(
                "the vault {vault_name} has {}, which the controller could read and remove",
                entry.name
            );
            return Err(Error::new(ErrorKind::Usage, why).hint("give the service another name"));
        }
    }
    Ok(())
}

/// The lease that has a service's data.
pub struct Primary {
    /// Whether it runs. Otherwise its provider may still keep its volumes.
    pub is_open: bool,
    lease: u64,
    series: Series,
}

impl Primary {
    /// Takes the last snapshot of a service that ends. `progress` gets the bytes of each stored block.
    pub async fn save(&self, client: &Client, progress: &(dyn Fn(u64) + Sync)) -> Result<Snapshot> {
        Ok(Box::pin(take(&self.series, &client.lease(self.lease), &Method::Stop, progress)).await?)
    }

    /// Records that no lease has newer data than the vault, so that a later start reports no loss.
    pub async fn retire(&self) -> Result<()> {
        StoredRoles::write(&self.series, Roles::default(), None).await.map(drop)
    }
}

/// The primary of a service that has a vault. `access` has the vault's [`name`].
pub async fn primary(service: &ServiceKey, access: &Access) -> Result<Option<Primary>> {
    if access.client.chain().book.usage_book.is_none() {
        return Ok(None);
    }
    let series = match Vault::open(access).await {
        Err(error) if error.kind == ErrorKind::NotFound => return Ok(None),
        opened => Series::new(Arc::new(opened?), &service.name)?,
    };
    let recorded = StoredRoles::read(&series).await?.roles.primary;
    series.vault().close().await;
    let Some(lease) = recorded else { return Ok(None) };
    let is_open = service.status_on_chain().await?.replicas.iter().any(|replica| replica.lease == lease);
    Ok(Some(Primary { is_open, lease, series }))
}
