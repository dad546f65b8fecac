//! Keeps an update from a Compose file from deleting data. In Compose a volume outlasts a service that is renamed,
//! commented out or in another profile, while a provider deletes each volume that the manifest no longer has.

use alloy::primitives::B256;
use iono_error::{Error, ErrorKind, Result};
use iono_manifest::{LeaseManifest, Service, VolumeKind};

use super::Lease;

impl Lease {
    /// Refuses a manifest that lacks a persistent volume of the agreed one.
    pub(super) async fn require_kept_volumes(&self, agreed_hash: B256, new: &LeaseManifest) -> Result<()> {
        let agreed = match self.kept_record(agreed_hash).await? {
            Some(record) => record.salted()?,
            None => self.provider_manifest().await.map_err(|error| {
                error.hint(
                    "so its volumes are unknown; --delete-volumes goes on, and keeps those that the file has",
                )
            })?,
        };
        let lost = lost_volumes(&agreed.manifest().services, &new.services);
        if lost.is_empty() {
            return Ok(());
        }
        let why = format!("this update would delete the data in {}", lost.join(", "));
        Err(Error::new(ErrorKind::Refused, why).hint(
            "nothing was changed; keep the names of services and volumes, the replicas and COMPOSE_PROFILES, or save \
             the data with `iono cp` and add --delete-volumes",
        ))
    }
}

/// Describes the persistent volumes that at least one replica would lose.
fn lost_volumes(old: &[Service], new: &[Service]) -> Vec<String> {
    let mut lost = Vec::new();
    for service in old.iter().filter(|service| service.count > 0) {
        let successor = new.iter().find(|next| next.name == service.name && next.count >= service.count);
        let kept = successor.map(|next| next.volumes.as_slice()).unwrap_or_default();
        for volume in service.volumes.iter().filter(|volume| volume.kind == VolumeKind::Persistent) {
            if !kept.iter().any(|next| next.name == volume.name && next.kind == volume.kind) {
                lost.push(format!("{} of `{}`", volume.mount, service.name));
            }
        }
    }
    lost
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::manifest::Manifest;

    fn services(name: &str, keys: &str) -> Vec<Service> {
        let text = format!("services:\n  {name}: {{image: a, {keys}}}\nvolumes:\n  one:\n  two:\n");
        Manifest::from_text(text).parse().unwrap().services.into_iter().map(|entry| entry.service).collect()
    }

    #[test]
    fn a_volume_is_lost_with_its_name_its_service_or_its_replica() {
        for (old_keys, new_name, new_keys, expected) in [
            ("volumes: ['one:/a']", "db", "volumes: ['one:/b']", ""),
            ("volumes: ['one:/a']", "db", "volumes: ['two:/a']", "/a of `db`"),
            ("volumes: ['one:/a']", "other", "volumes: ['one:/a']", "/a of `db`"),
            ("volumes: [/a]", "db", "volumes: [/a], scale: 2", ""),
            ("volumes: [/a], scale: 2", "db", "volumes: [/a]", "/a of `db`"),
            ("volumes: [/a]", "db", "tmpfs: /a", "/a of `db`"),
            ("tmpfs: /a", "db", "init: true", ""),
        ] {
            let lost = lost_volumes(&services("db", old_keys), &services(new_name, new_keys));
            assert_eq!(lost.concat(), expected, "from {old_keys} to {new_name} with {new_keys}");
        }
    }
}
