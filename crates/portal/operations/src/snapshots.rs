//! Snapshots of a lease's volumes: the requests that take, list and remove them, and the start of a lease from one.

use std::sync::Arc;

use async_trait::async_trait;
use iono_client::lease::Restorer;
use iono_client::{Client, Error, ErrorKind, Manifest, Result};
use iono_snapshots::{Hook, Method, Origin, Series, Snapshot};
use iono_storage::{Access, Vault};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::operations::Operations;

/// A copy of all persistent volumes of a lease.
#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TakeSnapshotRequest {
    /// The snapshot's name, to which a number is added; by default the lease's.
    pub name: Option<String>,
    /// The vault that gets the snapshot; by default `default`.
    pub vault: Option<String>,
    /// A line for the image's `sh` that makes the files consistent. Without one, the workload stops during the copy.
    pub hook: Option<String>,
    /// The service in which the hook runs; by default the only one with a persistent volume.
    pub hook_service: Option<String>,
}

/// The vault that has the snapshots.
#[derive(Debug, Default, Deserialize, JsonSchema)]
pub struct VaultChoice {
    /// The vault's name; by default `default`. That of a service is `service-NAME`.
    pub vault: Option<String>,
}

/// A complete snapshot.
#[derive(Debug, Serialize, JsonSchema)]
#[schemars(rename = "Snapshot")]
pub struct SnapshotView {
    /// The snapshot's name with its number, such as `db/3`, by which a new lease starts from it.
    pub snapshot: String,
    /// The name that the snapshot shares with earlier ones.
    pub series: String,
    /// The snapshot's number in its series.
    pub number: u32,
    /// The lease whose volumes were copied.
    pub lease: u64,
    /// When the snapshot was begun, in Unix seconds.
    pub taken_at: u64,
    /// Whether the workload stood still. Otherwise a hook has run.
    pub stopped: bool,
    /// The size of the snapshot's archive in bytes.
    pub bytes: u64,
    /// The snapshot's volumes, each as `SERVICE/REPLICA/VOLUME`.
    pub volumes: Vec<String>,
}

/// A new snapshot.
#[derive(Debug, Serialize, JsonSchema)]
pub struct TakenSnapshot {
    /// The snapshot.
    #[serde(flatten)]
    pub stored: SnapshotView,
    /// What the tenant should know of its vault, such as that the fund runs out.
    pub warnings: Vec<String>,
}

impl From<Snapshot> for SnapshotView {
    fn from(snapshot: Snapshot) -> Self {
        Self {
            snapshot: snapshot.name().to_string(),
            volumes: snapshot.volumes.iter().map(|volume| volume.place.to_string()).collect(),
            series: snapshot.series,
            number: snapshot.number,
            lease: snapshot.lease,
            taken_at: snapshot.taken_at,
            stopped: snapshot.stopped,
            bytes: snapshot.bytes,
        }
    }
}

impl Operations {
    /// Copies a lease's volumes into a vault.
    pub async fn take_snapshot(&self, lease: u64, request: TakeSnapshotRequest) -> Result<TakenSnapshot> {
        let method = match (request.hook, request.hook_service) {
            (Some(command), service) => Method::Hook(Hook { command, service }),
            (None, None) => Method::Stop,
            (None, Some(_)) => return Err(Error::new(ErrorKind::Usage, "`hook_service` needs a `hook`")),
        };
        let vault = self.open_vault(request.vault.as_deref()).await?;
        let name = match request.name {
            Some(name) => name,
            None => iono_snapshots::default_series(&self.client, lease).await?,
        };
        let series = Series::new(Arc::clone(&vault), &name)?;
        let lease = self.client.lease(lease);
        let taking = async { Ok(iono_snapshots::take(&series, &lease, &method, &drop).await?) };
        let taken = self.unless_stopped(taking).await;
        if taken.is_ok() {
            // The snapshot is stored, so a failed garbage collection is no error. The next snapshot tries it again.
            drop(vault.tidy().await);
        }
        vault.close().await;
        let alarm = vault.alarm().map(|alarm| alarm.to_string());
        let warnings = vault.warning().map(str::to_owned).into_iter().chain(alarm).collect();
        Ok(TakenSnapshot { stored: taken?.into(), warnings })
    }

    /// All snapshots in a vault, those of each name oldest first.
    pub async fn snapshots(&self, choice: VaultChoice) -> Result<Vec<SnapshotView>> {
        let vault = self.open_vault(choice.vault.as_deref()).await?;
        let mut snapshots = Vec::new();
        for series in Series::all(&vault).await? {
            snapshots.extend(series.snapshots().await?.into_iter().map(SnapshotView::from));
        }
        vault.close().await;
        Ok(snapshots)
    }

    /// Removes one snapshot, and returns what it was.
    pub async fn remove_snapshot(
        &self,
        name: &str,
        number: u32,
        choice: VaultChoice,
    ) -> Result<SnapshotView> {
        let vault = self.open_vault(choice.vault.as_deref()).await?;
        let series = Series::new(Arc::clone(&vault), name)?;
        let snapshot = series.find(Some(number)).await?;
        series.remove(number).await?;
        vault.close().await;
        Ok(snapshot.into())
    }

    /// The manifest of a lease that starts from this snapshot, or else with empty volumes.
    pub(crate) async fn with_origin(&self, manifest: Manifest, origin: Option<&Origin>) -> Result<Manifest> {
        let Some(origin) = origin else {
            Origin::require_none_in(&manifest)?;
            return Ok(manifest);
        };
        self.local_access.require_vaults("snapshot")?;
        Box::pin(origin.write_into(manifest, self.open_vault(Some(&origin.vault)))).await
    }

    /// A client that fills the volumes of its new leases from the snapshots that their manifests name.
    pub(crate) fn restoring(&self, client: &Client) -> Client {
        client.restoring_with(Arc::new(FromVaults(self.vaults.clone())))
    }
}

struct FromVaults(Access);

#[async_trait]
impl Restorer for FromVaults {
    async fn restore(&self, lease: u64, source: &str) -> Result<()> {
        let origin: Origin = source.parse()?;
        let access = Access { name: origin.vault, ..self.0.clone() };
        let vault = Arc::new(Vault::open(&access).await?);
        let series = Series::new(Arc::clone(&vault), &origin.snapshot.series)?;
        let snapshot = series.find(origin.snapshot.number).await?;
        let lease = access.client.lease(lease);
        let restored = iono_snapshots::restore(&series, &snapshot, &lease, Arc::new(drop)).await;
        vault.close().await;
        restored?;
        lease.volumes().await?.finish_restore().await
    }
}
