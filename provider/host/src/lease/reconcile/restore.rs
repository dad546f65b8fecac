//! Notices that the volumes are those of a backup, and tells their tenants.

use iono_manifest::{Service, VolumeKind};
use iono_primitives::LeaseId;
use iono_runtime::{EventKind, RuntimeError};
use iono_time::unix_now;

use super::Reconciler;
use crate::detach_note::{DetachNote, DetachNoteFile};
use crate::market::lease::{Lease, LeaseFacts, VolumeRestore};

impl Reconciler {
    /// Compares a note of `detach` with the chain, and removes it. Returns false while that is not possible. No lease
    /// may be resumed until then, since that would look like a restore.
    pub(super) async fn check_for_restore(&self) -> bool {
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
        for lease in leases {
            let Some(facts) = lease.facts.filter(|facts| note.has_run_since(lease.id, &facts.words)) else {
                continue;
            };
            if let Err(error) = self.note_restore(lease.id, &facts, &note).await {
                tracing::warn!(lease = %lease.id, %error, "the manifest of a restored lease cannot be checked");
            }
        }
        self.save().await;
        if let Err(error) = file.remove() {
            tracing::warn!(%error, "the note of `detach` stays, so the next start will take the folder for a backup");
        }
        *self.checked_note.lock() = Some(note);
        true
    }

    async fn note_restore(
        &self,
        lease: LeaseId,
        facts: &LeaseFacts,
        note: &DetachNote,
    ) -> Result<(), RuntimeError> {
        let now = unix_now().max(self.node.view().head.timestamp);
        self.node.market().change_lease(lease, |lease| {
            lease.records_since = now;
            lease.restore = Some(VolumeRestore { backup_at: note.time, noticed_at: now });
        });
        tracing::warn!(%lease, backup_at = note.time, "the lease has run since the backup that was restored");
        let Some(stored) = self.node.manifests.get(lease).await? else { return Ok(()) };
        if stored.manifest().services.iter().any(has_persistent_volume) {
            let text =
                "the provider has restored a backup; what was written to the volumes since then is lost";
            self.node.report(lease, EventKind::Failed, text.to_owned());
        }
        // An outdated manifest is not started, and would pass for the tenant's failure to send the present one.
        if stored.hash() != facts.manifest_hash {
            self.node.manifests.discard(lease).await?;
        }
        Ok(())
    }
}

/// Whether a restore takes data from this service.
pub(crate) fn has_persistent_volume(service: &Service) -> bool {
    service.volumes.iter().any(|volume| volume.kind == VolumeKind::Persistent)
}
