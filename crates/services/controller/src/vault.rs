//! The vault of a service with volumes. It has nothing but that service's snapshots, since the controller's credential
//! opens all of it. Its name follows from the service's, so the owner's key alone finds it.
//!
//! Beside the snapshots, the vault stores the roles of the replicas, which say which lease is the primary: the one that
//! has the service's data. In a handover, the data moves from that lease to its replacement.

use std::sync::Arc;
use std::time::Duration;

use futures::TryStreamExt as _;
use futures::future::join_all;
use iono_client::lease::awaits_restore;
use iono_client::{Amount, Client, Error, ErrorKind, Lease, Result};
use iono_primitives::LeaseId;
use iono_service_rules::health::Losses;
use iono_service_rules::volume_handover::{Roles, Volumes, is_known_to_vault, lease_with_data};
use iono_snapshots::{Method, Series, Snapshot, declared_volumes, take};
use iono_storage::{Access, InitOptions, Vault, Writer};
use iono_time::{Timestamp, days};
use serde::{Deserialize, Serialize};

use crate::description::{Description, Snapshots};
use crate::groups;
use crate::orders::Stage;
use crate::service_key::ServiceKey;

const ROLES_FILE: &str = "roles.json";

/// The roles of the replicas, as they are stored beside the snapshots.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct StoredRoles {
    #[serde(flatten)]
    pub(crate) roles: Roles,
    /// When the roles were stored.
    pub(crate) written_at: Timestamp,
    /// The writes that handovers have had to give up.
    #[serde(flatten)]
    pub(crate) losses: Losses,
}

impl StoredRoles {
    /// Reads the roles from the service's `series` of snapshots. A vault without any gives the default: no primary.
    pub(crate) async fn read(series: &Series) -> Result<Self> {
        let Self { roles, written_at, losses } = Self::read_if_there(series).await?.unwrap_or_default();
        Ok(Self { roles, written_at, losses: losses.settled(roles, written_at) })
    }

    async fn read_if_there(series: &Series) -> Result<Option<Self>> {
        series.vault().catch_up().await?;
        series.read_document(ROLES_FILE).await
    }

    pub(crate) async fn write(series: &Series, roles: Roles, losses: Losses) -> Result<Self> {
        let stored = Self { roles, written_at: Timestamp::now(), losses };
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
    // A service without snapshots needs no vault, and one whose description has a credential has its vault already.
    let Some(snapshots) = description.snapshots.as_mut().filter(|snapshots| snapshots.credential.is_empty())
    else {
        return Ok(());
    };
    let vault = match Vault::open(access).await {
        // With an indexer named, any failure to open leads to a creation. That also continues an interrupted one.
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
        // The service will start from this snapshot, so it has to fit the volumes of the new description.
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

/// Raises the vault's daily limit so that it pays for the snapshots of full volumes. The owner does this in advance,
/// since the controller cannot raise the limit once the snapshots have piled up. Returns the new limit. A limit that
/// the owner has named is not changed.
pub async fn fit_daily_limit(description: &Description, access: &Access) -> Result<Option<Amount>> {
    let Some(snapshots) = &description.snapshots else { return Ok(None) };
    let volumes = declared_volumes(&description.workload.manifest.lease.services)?;
    let volume_bytes = volumes.iter().map(|volume| volume.bytes).sum();
    let vault = Vault::open(access).await?;
    let undo_time = days(vault.undo_status().await?.days.into());
    vault.fit_daily_limit_to(max_billed_bytes(volume_bytes, snapshots, undo_time)).await
}

/// The most bytes that the vault is billed for. Each snapshot is a full copy. A pruned one is still billed for
/// `undo_time`, the retention during which the vault can bring back what was deleted.
fn max_billed_bytes(volume_bytes: u64, snapshots: &Snapshots, undo_time: Duration) -> u64 {
    // A new snapshot is stored before the oldest one is pruned.
    let stored = u64::from(snapshots.keep.get()) + 1;
    // A dishonest indexer can take the whole daily limit each day. So an interval below an hour does not raise the
    // limit further.
    let interval = snapshots.interval.max(Duration::from_hours(1));
    let pruned = undo_time.as_secs().div_ceil(interval.as_secs());
    volume_bytes.saturating_mul(stored + pruned)
}

/// Fails if the vault has any object but the service's snapshots, since the controller's credential would open it.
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
    /// Whether the lease runs. Otherwise its provider may still keep its volumes.
    pub is_open: bool,
    /// The lease's number.
    pub lease: u64,
    /// Whether the vault knows this lease, and not only its provider says that it has data.
    is_known: bool,
    series: Series,
}

impl Primary {
    /// Fails if the vault takes no snapshot now.
    pub async fn require_writable_vault(&self) -> Result<()> {
        let writer = Writer::new(Arc::clone(self.series.vault())).await;
        self.series.vault().close().await;
        writer.map(drop)
    }

    /// Takes the last snapshot of a service that ends. `progress` gets the bytes of each stored block.
    pub async fn save(&self, client: &Client, progress: &(dyn Fn(u64) + Sync)) -> Result<Snapshot> {
        if !self.is_known {
            let lease = self.lease;
            let why = format!(
                "lease {lease} seems to have data, but the vault does not know it; if that data is the service's, \
                 save it with `iono snapshot`"
            );
            return Err(Error::new(ErrorKind::Refused, why));
        }
        Ok(take(&self.series, &client.lease(self.lease), &Method::Stop, progress).await?)
    }

    /// Records that no lease has newer data than the vault, so that a later start reports no loss.
    pub async fn retire(&self) -> Result<()> {
        StoredRoles::write(&self.series, Roles::default(), Losses::default()).await.map(drop)
    }
}

/// The primary of a service that has a vault. `access` has the vault's [`name`].
pub async fn primary(service: &ServiceKey, access: &Access) -> Result<Option<Primary>> {
    // A market without `UsageBook` has no vaults.
    if access.client.chain().book.usage_book.is_none() {
        return Ok(None);
    }
    let series = match Vault::open(access).await {
        Err(error) if error.kind == ErrorKind::NotFound => return Ok(None),
        opened => Series::new(Arc::new(opened?), &service.name)?,
    };
    let found = find_lease_with_data(service, &series).await;
    series.vault().close().await;
    let Some(LeaseWithData { lease: LeaseId(lease), is_known }) = found? else { return Ok(None) };
    let is_open = service.status_on_chain().await?.replicas.iter().any(|replica| replica.lease == lease);
    Ok(Some(Primary { is_open, lease, is_known, series }))
}

/// Fails if the service may have data, and the key in `access` is not the owner's, which alone opens the vault.
pub async fn require_owners_key(service: &ServiceKey, access: &Access) -> Result<()> {
    let owner = service.key.owner();
    if owner == access.wallet.address() || access.client.chain().book.usage_book.is_none() {
        return Ok(());
    }
    // Without a vault of the owner, or without a running lease, there is no data that a snapshot could save.
    if !access.exists_for(owner).await? || running_leases(service).await?.is_empty() {
        return Ok(());
    }
    Err(Error::new(ErrorKind::Usage, format!("only the key of {owner} opens the vault {}", access.name)))
}

/// The lease that has the service's data.
struct LeaseWithData {
    lease: LeaseId,
    /// Whether the vault's records know the lease, and not only its provider says that it has data.
    is_known: bool,
}

/// Finds the lease with the data by the vault's roles, or else by its latest snapshot and by what providers say.
async fn find_lease_with_data(service: &ServiceKey, series: &Series) -> Result<Option<LeaseWithData>> {
    let recorded = StoredRoles::read_if_there(series).await?.map(|stored| stored.roles);
    let leases = running_leases(service).await?;
    // No provider has to be asked in the usual case.
    if let Some(primary) = recorded.and_then(|roles| roles.primary).filter(|id| leases.contains(id)) {
        return Ok(Some(LeaseWithData { lease: primary, is_known: true }));
    }
    let snapshot_source = series.latest().await?.map(|latest| LeaseId(latest.lease));
    let ask = async |id: LeaseId| (id, volumes_of(&service.client.lease(id.0)).await);
    let questions: Vec<_> = leases.into_iter().map(ask).collect();
    let found = lease_with_data(recorded, &join_all(questions).await, snapshot_source);
    Ok(found
        .map(|lease| LeaseWithData { lease, is_known: is_known_to_vault(lease, recorded, snapshot_source) }))
}

async fn running_leases(service: &ServiceKey) -> Result<Vec<LeaseId>> {
    let orders = service.open_orders(groups::replicas(&service.name)).await?;
    let running = orders.iter().filter(|order| matches!(order.stage, Stage::Running(_)));
    Ok(running.map(|order| order.id).collect())
}

/// Asks a lease's provider whether the lease has volumes in use. One without a manifest, or one that still waits for
/// its restore, has none.
async fn volumes_of(lease: &Lease) -> Volumes {
    let manifest = match lease.provider_manifest().await {
        Ok(manifest) => manifest,
        Err(error) if error.kind == ErrorKind::NotFound => return Volumes::Without,
        Err(_) => return Volumes::Unknown,
    };
    // `declared_volumes` fails for a manifest without persistent volumes. Such a service can still have a vault: that
    // of an earlier service of this name.
    if declared_volumes(&manifest.manifest().services).is_err() {
        return Volumes::Without;
    }
    match lease.services().await {
        Ok(services) if awaits_restore(&services) => Volumes::Without,
        Ok(_) => Volumes::InUse,
        Err(_) => Volumes::Unknown,
    }
}

#[cfg(test)]
mod tests {
    use std::num::NonZeroU32;

    use iono_time::{DAY, HOUR, MINUTE, WEEK};

    use super::*;

    #[test]
    fn a_vault_is_billed_for_the_kept_snapshots_and_for_those_of_its_undo_time() {
        for (every_secs, keep, undo_secs, copies) in
            [(6 * HOUR, 7, WEEK, 36), (DAY, 1, 30 * DAY, 32), (30 * DAY, 2, WEEK, 4), (MINUTE, 1, WEEK, 170)]
        {
            let undo_time = Duration::from_secs(undo_secs);
            let keep = NonZeroU32::new(keep).unwrap();
            let snapshots = Snapshots {
                interval: Duration::from_secs(every_secs),
                keep,
                hook: None,
                credential: String::new(),
            };
            assert_eq!(max_billed_bytes(100, &snapshots, undo_time), copies * 100, "every {every_secs} s");
            assert_eq!(max_billed_bytes(u64::MAX, &snapshots, undo_time), u64::MAX);
        }
    }
}
