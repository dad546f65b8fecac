//! Builds and checks the manifest of an update in place, in which a lease gets a new version of the service and keeps
//! its volumes.
//!
//! Each container has the service's version in an environment variable. A provider restarts each container whose
//! settings change, so a new value everywhere would restart a database whenever the web server beside it changes.
//! Therefore an unchanged container keeps its old value. The version of the whole lease is then written into the salt,
//! the otherwise random bytes that are hashed with the manifest.

#[cfg(test)]
mod tests;

use alloy::primitives::B256;
use iono_client::images::is_own;
use iono_lease_api::SaltedManifest;
use iono_manifest::{LeaseManifest, PullPolicy, Service, ServiceGpu, Volume, VolumeKind};
use iono_primitives::{Group, Rate};
use iono_service_rules::Version;

use crate::workload::{VERSION_VARIABLE, Workload};

/// A salt that names a version begins with this. The version's four bytes follow, and twenty random ones.
const SALT_MARK: &[u8; 8] = b"version:";
/// A new price may be this many times what the resources explain, since a token's price or a provider's list may move.
const PRICE_MARGIN: u128 = 2;

/// The manifest that makes a lease with the `running` one a replica of the workload, and restarts only what differs.
pub(crate) fn manifest_for(workload: &Workload, running: &LeaseManifest) -> SaltedManifest {
    let mut manifest = workload.manifest.lease.clone();
    for service in &mut manifest.services {
        let unchanged = running.service(&service.name).filter(|old| has_same_container(old, service));
        if let Some(version) = unchanged.and_then(|old| old.env.get(VERSION_VARIABLE)) {
            service.env.insert(VERSION_VARIABLE.to_owned(), version.clone());
        }
    }
    let version = u32::try_from(workload.version.0).unwrap_or(u32::MAX);
    let salt = [&SALT_MARK[..], &version.to_be_bytes(), &rand::random::<[u8; 20]>()].concat();
    SaltedManifest::new(B256::from_slice(&salt), manifest)
}

/// The version that a lease's manifest states, or `None` if it states none or is forged. An earlier signer of the
/// spending key, whose secret may be stolen, could have ordered any manifest. So a manifest that states one of the
/// `known` versions has to equal the manifest of that version.
pub(crate) fn version_of(agreed: &SaltedManifest, known: &[Workload]) -> Option<Version> {
    let stated = version_in_salt(agreed.salt()).or_else(|| version_in_variable(agreed.manifest()))?;
    let manifest = without_versions(agreed.manifest());
    let is_forged = |workload: &Workload| {
        workload.version == stated && without_versions(&workload.manifest.lease) != manifest
    };
    (!known.iter().any(is_forged)).then_some(stated)
}

/// Whether two manifests have the same persistent volumes. Only then can neither an update nor its way back delete or
/// cut one.
pub(crate) fn has_same_volumes(running: &LeaseManifest, next: &LeaseManifest) -> bool {
    fn volumes(manifest: &LeaseManifest) -> Vec<(&str, u16, &Volume)> {
        let mut all = Vec::new();
        for service in &manifest.services {
            all.extend(
                persistent_volumes(service).map(|volume| (service.name.as_str(), service.count, volume)),
            );
        }
        all
    }
    volumes(running) == volumes(next)
}

/// Whether an update replaces a container that has a persistent volume, so that other code gets to its files.
pub(crate) fn touches_data(running: &LeaseManifest, next: &LeaseManifest) -> bool {
    // A provider that always pulls may find another image under the same name.
    let is_replaced = |old: &Service| {
        next.service(&old.name)
            .is_none_or(|new| !has_same_container(old, new) || new.pull_policy == PullPolicy::Always)
    };
    running.services.iter().filter(|old| persistent_volumes(old).next().is_some()).any(is_replaced)
}

/// Whether a provider has all images of `next`, because it runs them or the controller has uploaded them.
pub(crate) fn needs_no_download(running: &LeaseManifest, next: &LeaseManifest) -> bool {
    let is_present = |service: &Service| {
        let is_running = running.services.iter().any(|old| old.image == service.image);
        is_own(&service.image) || (is_running && service.pull_policy != PullPolicy::Always)
    };
    next.services.iter().all(is_present)
}

/// The highest price to accept for an update to `next`, in a lease that runs `running` at `rate`. No other provider
/// bids on an update. Without this bound, the lease's provider could ask for the service's highest price, however
/// little the resources change.
pub(crate) fn max_rate(running: &LeaseManifest, next: &LeaseManifest, rate: Rate) -> Rate {
    // The present price says nothing about other cards.
    if gpus(running) != gpus(next) {
        return Rate::MAX;
    }
    // No list of prices grows faster than the resource that grows most.
    let resources: [fn(&Group) -> u32; 3] =
        [|group| group.cpu, |group| group.memory, |group| group.ephemeral];
    let scaled = resources.map(|resource| {
        rate.0.saturating_mul(total(next, resource)).div_ceil(total(running, resource).max(1))
    });
    let explained = scaled.into_iter().fold(rate.0, u128::max);
    Rate(explained.saturating_mul(PRICE_MARGIN))
}

fn gpus(manifest: &LeaseManifest) -> Vec<(u16, &ServiceGpu)> {
    let services = manifest.services.iter();
    services.filter_map(|service| Some((service.count, service.resources.gpu.as_ref()?))).collect()
}

fn total(manifest: &LeaseManifest, resource: fn(&Group) -> u32) -> u128 {
    manifest.groups().iter().map(|group| u128::from(resource(group)) * u128::from(group.count)).sum()
}

fn persistent_volumes(service: &Service) -> impl Iterator<Item = &Volume> {
    service.volumes.iter().filter(|volume| volume.kind == VolumeKind::Persistent)
}

/// Whether a provider keeps the container of `old` for `new`, if both have the same version in their variable.
fn has_same_container(old: &Service, new: &Service) -> bool {
    let container = |service: &Service| {
        let mut container = service.clone();
        container.env.remove(VERSION_VARIABLE);
        container.credentials = None;
        container.pull_policy = PullPolicy::default();
        container
    };
    container(old) == container(new)
}

fn without_versions(manifest: &LeaseManifest) -> LeaseManifest {
    let mut manifest = manifest.clone();
    for service in &mut manifest.services {
        service.env.remove(VERSION_VARIABLE);
    }
    manifest
}

fn version_in_salt(salt: B256) -> Option<Version> {
    let bytes = salt.as_slice().strip_prefix(SALT_MARK)?.first_chunk()?;
    Some(Version(u32::from_be_bytes(*bytes).into()))
}

fn version_in_variable(manifest: &LeaseManifest) -> Option<Version> {
    let name = manifest.services.first()?.env.get(VERSION_VARIABLE)?;
    u32::from_str_radix(name.expose(), 16).ok().map(|number| Version(number.into()))
}
