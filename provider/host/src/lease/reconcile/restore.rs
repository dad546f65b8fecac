//! Notices that the volumes are those of a backup, and tells their tenants. Two files beside the volumes reveal that.
//! The detach note is written by `provider detach` when it pauses the leases: if a lease has run since, the folder is a
//! copy. The service note is a time that the running daemon renews each minute, and also stores with each lease as
//! `served_at`: if the note is older than that, the volumes have gone back in time.

use std::sync::Arc;
use std::time::{Duration, Instant};

use iono_lease_api::SaltedManifest;
use iono_manifest::{Service, VolumeKind};
use iono_primitives::LeaseId;
use iono_runtime::{EventKind, RuntimeError};
use iono_time::Timestamp;
use tracing::Instrument as _;

use super::Reconciler;
use crate::config::Engine;
use crate::data_folder::DataFolder;
use crate::detach_note::DetachNoteFile;
use crate::lease::ending::persistent_mib;
use crate::market::lease::{Lease, VolumeRestore};
use crate::node::HostNode;
use crate::service_note::{ServiceNote, ServiceNoteFile};
use crate::spans;

/// The time between two service notes. A tenant may be told of a backup that is so much older than the real one.
const NOTE_INTERVAL: Duration = Duration::from_secs(60);

impl Reconciler {
    /// Compares the notes beside the volumes with the chain and the store. Returns false while that is not possible. No
    /// lease may be resumed until then, since that would look like a restore.
    pub(super) async fn check_for_restore(&self) -> bool {
        self.check_detach_note().await && self.check_service_note().await
    }

    async fn check_detach_note(&self) -> bool {
        let file = DetachNoteFile::of(&self.node.config(), self.node.host_id.provider);
        let Some(note) = file.read() else { return true };
        if self.checked_note.lock().as_ref() == Some(&note) {
            return true;
        }
        let has_followed_pauses = self.node.view().head.number >= note.block;
        let mut leases = self.open_leases();
        leases.retain(|lease| note.leases.contains_key(&lease.id.0));
        if !has_followed_pauses || !leases.iter().all(Lease::has_recent_facts) {
            return false;
        }
        for lease in &leases {
            if lease.facts.as_ref().is_some_and(|facts| note.has_run_since(lease.id, &facts.words)) {
                let backup_at = Timestamp::from_secs(note.time);
                self.note_restore(lease, backup_at).instrument(spans::lease(lease.id)).await;
            }
        }
        self.save().await;
        if let Err(error) = file.remove() {
            tracing::warn!(%error, "the note of `detach` stays, so the next start will take the folder for a backup");
        }
        *self.checked_note.lock() = Some(note);
        true
    }

    async fn check_service_note(&self) -> bool {
        let Some(note) = self.service_note_file().and_then(|file| file.read()) else { return true };
        let mut leases = self.open_leases();
        leases.retain(|lease| lease.served_at > note.time);
        if leases.is_empty() {
            return true;
        }
        if !leases.iter().all(Lease::has_recent_facts) {
            return false;
        }
        for lease in &leases {
            if note.has_run_since(lease) {
                self.note_restore(lease, note.time).instrument(spans::lease(lease.id)).await;
            }
            self.node.market().change_lease(lease.id, |lease| lease.served_at = Timestamp::EPOCH);
        }
        // The next note replaces the evidence, so the result is stored first.
        self.save().await;
        true
    }

    /// Writes the next service note if it is due, and then its time into the leases.
    pub(super) async fn renew_service_note(&self) {
        let Some(file) = self.service_note_file().filter(ServiceNoteFile::has_folder) else { return };
        let is_due = self.noted_at.lock().is_none_or(|at| at.elapsed() >= NOTE_INTERVAL);
        if !is_due || self.open_leases().is_empty() {
            return;
        }
        *self.noted_at.lock() = Some(Instant::now());
        let last = file.read();
        if last.is_none() && !self.has_all_data().await {
            return;
        }
        let note = ServiceNote::after(last, self.now());
        if let Err(error) = file.write(note).await {
            return tracing::warn!(%error, "the note beside the volumes cannot be written yet");
        }
        for lease in self.open_leases() {
            self.node.market().change_lease(lease.id, |lease| lease.served_at = note.time);
        }
    }

    /// Whether the runtime has all of its data. A note below a mount point whose disk is missing would make that disk
    /// look like a backup.
    async fn has_all_data(&self) -> bool {
        let has_folder = DataFolder::of(&self.node.config()).verify_mark().is_ok();
        has_folder && matches!(self.node.runtime.missing_data().await, Ok(None))
    }

    /// The file for service notes, if this host keeps any. A cluster keeps the volumes elsewhere, and the bids of a
    /// light node are those of its gateway.
    fn service_note_file(&self) -> Option<ServiceNoteFile> {
        let config = self.node.config();
        let has_note = config.runtime.engine == Engine::Docker && !self.node.is_light_node();
        has_note.then(|| ServiceNoteFile::of(&config, self.node.host_id.provider))
    }

    /// The later of this machine's time and the chain's.
    fn now(&self) -> Timestamp {
        Timestamp::now().max(self.node.view().head.time())
    }

    /// Records that a lease's volumes were restored from a backup. This asks nothing of the engine, which may not be up
    /// yet on a machine that was just restored.
    async fn note_restore(&self, lease: &Lease, backup_at: Timestamp) {
        let Some(facts) = &lease.facts else { return };
        let now = self.now();
        self.node.market().change_lease(lease.id, |lease| {
            lease.records_since = now;
            lease.restore = Some(VolumeRestore { backup_at, noticed_at: now, may_lack_manifest: true });
            // The other note need not show the same restore again.
            lease.served_at = Timestamp::EPOCH;
        });
        let backup_at = backup_at.as_secs();
        tracing::warn!(lease = %lease.id, backup_at, "the lease has run since the backup that was restored");
        if persistent_mib(facts) > 0 {
            let text =
                "the provider has restored a backup; what was written to the volumes since then is lost";
            self.node.report(lease.id, EventKind::Failed, text.to_owned());
        }
        // With the routes of an outdated manifest, stopped containers would count as served.
        if self.node.manifests.cached(lease.id).is_some_and(|stored| stored.hash() != facts.manifest_hash) {
            self.node.router.remove(lease.id).await;
            self.forget_routes(lease.id);
        }
    }
}

/// The stored manifest of a lease, unless a restore has brought back an outdated one. An outdated manifest is not
/// started, and would make it look as if the tenant had failed to send the present one. So it is treated as lost. It
/// stays stored, since volumes are kept only with their manifest.
pub(crate) async fn usable_manifest(
    node: &HostNode,
    lease: LeaseId,
) -> Result<Option<Arc<SaltedManifest>>, RuntimeError> {
    let Some(stored) = node.manifests.get(lease).await? else { return Ok(None) };
    let mut market = node.market();
    let Some(Lease { restore: Some(restore), facts: Some(facts), .. }) = market.leases().get(&lease) else {
        return Ok(Some(stored));
    };
    if !restore.may_lack_manifest {
        return Ok(Some(stored));
    }
    if stored.hash() != facts.manifest_hash {
        return Ok(None);
    }
    let restore = VolumeRestore { may_lack_manifest: false, ..*restore };
    market.change_lease(lease, |lease| lease.restore = Some(restore));
    Ok(Some(stored))
}

/// Whether a restore takes data from this service.
pub(crate) fn has_persistent_volume(service: &Service) -> bool {
    service.volumes.iter().any(|volume| volume.kind == VolumeKind::Persistent)
}
