//! Carries out the slow steps about the data of a service with volumes: a snapshot, a handover, or a new record of the
//! roles. Each can be repeated after a kill at any point.
//!
//! The primary is the replica that has the data. A handover takes a last snapshot of it, the parting snapshot, and
//! restores that in a new replica, the successor. A vault stores the snapshots and the record of these roles.
//!
//! The module `data` decides when a step runs, and starts a [`DataJob`] for it. The job opens the vault, takes that one
//! step, and returns what the vault has afterwards, its [`Holdings`].

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use iono_client::lease::awaits_restore;
use iono_client::time::format_timestamp;
use iono_client::{Client, Error, ErrorKind, Result};
use iono_primitives::LeaseId;
use iono_service_rules::volume_handover::{LastSnapshot, Roles, Step};
use iono_snapshots::{Method, Series, Snapshot, TakeError, restore, take};
use iono_storage::{Alarm, CredentialAccess, Vault, Writer};
use iono_tasks::Backoff;
use iono_time::Timestamp;
use tracing::Instrument as _;

use super::lease_span;
use crate::description::Snapshots;
use crate::vault::StoredRoles;

/// The size of the slices in which snapshots are uploaded to the vault, in MiB.
const SLICE_MIB: u8 = 16;
/// The attempts to read the volumes of a failed primary, before its last writes are given up.
const RESCUE_RETRY: Backoff = Backoff::constant(Duration::from_secs(10)).attempts(3);

/// What the vault has.
#[derive(Debug, Clone)]
pub(super) struct Holdings {
    /// The record of which replica is the primary and which its successor, and of losses of data.
    pub(super) stored: StoredRoles,
    /// The newest snapshot; `None` before the first.
    pub(super) latest: Option<Snapshot>,
    /// Why holders will delete the vault.
    pub(super) alarm: Option<Alarm>,
}

/// What a job has found and done. Also one that has failed may have changed the holdings.
#[derive(Debug, Default)]
pub(super) struct DataOutcome {
    pub(super) holdings: Option<Holdings>,
    /// The number of the snapshot that a handover has taken.
    pub(super) parting_snapshot: Option<u32>,
    pub(super) failure: Option<Error>,
}

/// All that one job needs.
pub(super) struct DataJob {
    pub(super) client: Client,
    pub(super) service: String,
    pub(super) settings: Snapshots,
    pub(super) cache: PathBuf,
    /// The number of the snapshot that an earlier handover has taken, if this one may replace it.
    pub(super) parting_snapshot: Option<u32>,
}

/// A job whose vault is open.
struct Work {
    job: DataJob,
    /// The snapshots of this service in the vault.
    series: Series,
    holdings: Holdings,
}

impl DataJob {
    /// Takes a step. Without one, it only reads the vault and sees whether that takes writes.
    pub(super) async fn run(self, step: Option<Step>) -> DataOutcome {
        let mut work = match self.open().await {
            Ok(work) => work,
            Err(failure) => return DataOutcome { failure: Some(failure), ..DataOutcome::default() },
        };
        let done = match step {
            None => Writer::new(Arc::clone(work.series.vault())).await.map(drop),
            Some(Step::Snapshot(primary)) => {
                Box::pin(work.snapshot(primary)).instrument(lease_span(primary)).await
            }
            Some(Step::HandOver(last, successor)) => {
                Box::pin(work.hand_over(last, successor)).instrument(lease_span(successor)).await
            }
            Some(Step::Record(roles)) => work.record(roles).await,
        };
        work.series.vault().close().await;
        DataOutcome {
            holdings: Some(work.holdings),
            parting_snapshot: work.job.parting_snapshot,
            failure: done.err(),
        }
    }

    async fn open(self) -> Result<Work> {
        let damaged = |_| Error::new(ErrorKind::Setup, "the description has no credential for the vault");
        let access = CredentialAccess {
            client: self.client.clone(),
            credential: self.settings.credential.parse().map_err(damaged)?,
            folder: self.cache.clone(),
            slice_mib: SLICE_MIB,
        };
        let series = Series::new(Arc::new(Vault::open_with(&access).await?), &self.service)?;
        let holdings = Holdings {
            stored: StoredRoles::read(&series).await?,
            latest: series.latest().await?,
            alarm: series.vault().alarm().cloned(),
        };
        Ok(Work { job: self, series, holdings })
    }
}

impl Work {
    /// Takes a snapshot and prunes older ones. Only this step prunes, so older snapshots stay for as long as no primary
    /// serves.
    async fn snapshot(&mut self, primary: LeaseId) -> Result<()> {
        // The service's hook prepares the data for a copy. Without one, the workload is stopped for it.
        let method = self.job.settings.hook.clone().map_or(Method::Stop, Method::Hook);
        let taken = self.take(primary, &method).await;
        if taken.is_ok() {
            self.series.prune(self.job.settings.keep).await?;
        }
        // Only garbage collection removes what broken uploads have stored, so it must not wait for one that succeeds.
        let is_vault_usable = !matches!(taken, Err(TakeError::Vault(_)));
        if is_vault_usable && let Err(error) = self.series.vault().tidy().await {
            tracing::warn!(error = error.message, "tidying the vault is left to the next snapshot");
        }
        Ok(taken?)
    }

    /// Takes the parting snapshot as `last` says, restores the latest snapshot in the successor, and lets that start.
    async fn hand_over(&mut self, last: LastSnapshot, successor: LeaseId) -> Result<()> {
        let lease = self.job.client.lease(successor.0);
        // The controller may have decided on a status from before an earlier handover ended. A successor that no longer
        // waits for its data needs nothing.
        if !awaits_restore(&lease.services().await?) {
            return Ok(());
        }
        // `lost_primary` is the primary if its latest writes are in no snapshot.
        let lost_primary = match last {
            LastSnapshot::Needless => None,
            LastSnapshot::Required(primary) => {
                self.take_parting(primary).await?;
                None
            }
            LastSnapshot::Tried(primary) => {
                let is_rescued = self.rescue(primary).await?;
                if is_rescued { None } else { Some(primary) }
            }
            LastSnapshot::Impossible(primary) => Some(primary),
        };
        if let Some(latest) = &self.holdings.latest {
            tracing::info!(lease = successor.0, snapshot = %latest.name(), "restoring a snapshot");
            restore(&self.series, latest, &lease, Arc::new(|_| {})).await?;
        }
        let loss = lost_primary.map(|primary| describe_loss(primary, self.holdings.latest.as_ref()));
        let roles =
            Roles { successor: Some(successor), is_lossy: loss.is_some(), ..self.holdings.stored.roles };
        // The successor is recorded before it is allowed to start. After a kill in the other order, the next controller
        // would find a running replica without a role, and close it.
        let losses = self.holdings.stored.losses.after_handover(loss);
        self.holdings.stored = StoredRoles::write(&self.series, roles, losses).await?;
        lease.volumes().await?.finish_restore().await
    }

    /// Tries to take a last snapshot of a failed primary. Returns whether the volumes could be read. A fault of the
    /// vault or the chain is no reason to give them up.
    async fn rescue(&mut self, primary: LeaseId) -> Result<bool> {
        let mut retries = RESCUE_RETRY.start();
        loop {
            match self.take_parting(primary).await {
                Ok(()) => return Ok(true),
                Err(TakeError::Lease(error)) if error.kind != ErrorKind::Rpc => {
                    tracing::warn!(lease = primary.0, error = error.message, "cannot take a last snapshot");
                    let are_volumes_gone = error.is_lease_closed() || error.kind == ErrorKind::NotFound;
                    if are_volumes_gone || !retries.wait().await {
                        return Ok(false);
                    }
                }
                Err(error) => return Err(error.into()),
            }
        }
    }

    /// Takes the last snapshot of a handover. It replaces that of a handover that has failed, so that retries do not
    /// push out older snapshots.
    async fn take_parting(&mut self, primary: LeaseId) -> Result<(), TakeError> {
        // Only the latest snapshot is replaced, and only if an earlier handover has taken it of this same primary.
        let outdated = match &self.holdings.latest {
            Some(latest) if latest.lease == primary.0 && Some(latest.number) == self.job.parting_snapshot => {
                Some(latest.number)
            }
            _ => None,
        };
        // The new snapshot is stored before the outdated one is removed, so a failure here leaves the latest copy in
        // place.
        self.take(primary, &Method::Stop).await?;
        self.job.parting_snapshot = self.holdings.latest.as_ref().map(|latest| latest.number);
        if let Some(number) = outdated {
            self.series.remove(number).await.map_err(TakeError::Vault)?;
        }
        Ok(())
    }

    /// Stores a snapshot of a lease's volumes, and notes it as the latest.
    async fn take(&mut self, lease: LeaseId, method: &Method) -> Result<(), TakeError> {
        let taken = take(&self.series, &self.job.client.lease(lease.0), method, &|_| {}).await?;
        tracing::info!(lease = lease.0, snapshot = %taken.name(), bytes = taken.bytes, "a snapshot is stored");
        self.holdings.latest = Some(taken);
        Ok(())
    }

    /// Stores new roles in the vault, and updates the record of lost data for that change.
    async fn record(&mut self, roles: Roles) -> Result<()> {
        let before = &self.holdings.stored;
        let losses = before.losses.after_change(before.roles, roles, Timestamp::now());
        self.holdings.stored = StoredRoles::write(&self.series, roles, losses).await?;
        Ok(())
    }
}

/// The message that tells the owner which writes a handover has lost, and how they may still be saved.
fn describe_loss(primary: LeaseId, latest: Option<&Snapshot>) -> String {
    let outcome = match latest {
        Some(latest) => {
            let time = format_timestamp(latest.taken_at.saturating_mul(1_000));
            format!("were lost, since the service has gone back to the snapshot {} of {time}", latest.name())
        }
        None => "were lost, since there was no snapshot and the service has started empty".to_owned(),
    };
    format!(
        "The latest writes to lease {primary} {outcome}. A provider that still has its volumes keeps them for a day, \
         in which `iono snapshot take {primary} --stop --name rescued` saves them in your own vault. `iono storage init` \
         creates one."
    )
}
