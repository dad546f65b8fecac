//! Chooses what the nodes pull for a service: a digest, so that all its pods run the same image, from the registry
//! or through the provider's own mirror or login.
//!
//! The kubelet runs an image that its node has without asking for a login. So a tenant's login only ever pulls by
//! digest, which leaves no tag on the node, and a tenant gets a digest only if the registry confirms it to that tenant.
//! A pod names an image by its tag alone only if the cluster's owner shares that image with all tenants.

use std::collections::BTreeSet;

use futures::future::try_join_all;
use iono_image_registry::{DigestLookup, Registries, Source};
use iono_runtime::{Credentials, PullPolicy, RuntimeError, Service, Workload};

use crate::objects::ExistingState;
use crate::pod_status::pull_error;
use crate::snapshot::ClusterSnapshot;

/// What the nodes pull.
struct Choice {
    image: String,
    own_login: Option<Credentials>,
}

/// Chooses for each service that has no image yet, and again for one whose image no node could pull.
///
/// # Errors
/// As [`Registries::look_up`] and [`Registries::check_wait`].
pub(super) async fn choose_all(
    registries: &Registries,
    shared_images: &BTreeSet<String>,
    workload: &Workload,
    before: &ClusterSnapshot,
    existing: &mut ExistingState,
) -> Result<(), RuntimeError> {
    for service in &workload.services {
        if !existing.images.contains_key(&service.name)
            && let Some(image) = confirm_cached(registries, shared_images, service).await?
        {
            existing.images.insert(service.name.clone(), image);
        }
    }
    let is_open =
        |service: &&Service| !existing.images.contains_key(&service.name) || all_pulls_fail(before, service);
    let pulled = workload.services.iter().filter(|service| service.pull != PullPolicy::Never);
    let open: Vec<&Service> = pulled.filter(is_open).collect();
    let choices =
        open.iter().map(|service| choose(registries, shared_images, tenants_source(service, existing)));
    let choices = try_join_all(choices).await?;
    for (service, choice) in open.into_iter().zip(choices) {
        existing.images.insert(service.name.clone(), choice.image);
        existing.own_logins.remove(&service.name);
        if let Some(login) = choice.own_login {
            existing.own_logins.insert(service.name.clone(), login);
        }
    }
    Ok(())
}

/// Checks the names by which a service could get another tenant's image from a node without any pull. Returns
/// the image with its digest if the registry had to confirm it, since a node may have other content under its tag.
async fn confirm_cached(
    registries: &Registries,
    shared_images: &BTreeSet<String>,
    service: &Service,
) -> Result<Option<String>, RuntimeError> {
    let unavailable = |reason| RuntimeError::ImageUnavailable { image: service.image.clone(), reason };
    // This looks like a name with a tag, but containerd takes it for the id of any image that it has.
    if service.image.starts_with("sha256:") {
        return Err(unavailable("that is an image's id, and not its name in a registry".to_owned()));
    }
    if service.pull != PullPolicy::Never || is_shared_tag(shared_images, &service.image) {
        return Ok(None);
    }
    match registries.look_up(&Source::of(service)).await? {
        DigestLookup::Digest(digest) => Ok(Some(with_digest(&service.image, &digest))),
        DigestLookup::Unknown(why) => Err(unconfirmed(registries, &Source::of(service), &why)),
    }
}

/// Whether the owner lets every tenant run this image by its tag. A name with a digest never counts: that is how the
/// nodes keep what tenants have pulled with their logins.
fn is_shared_tag(shared_images: &BTreeSet<String>, image: &str) -> bool {
    let covers = |pattern: &String| match pattern.strip_suffix('*') {
        Some(prefix) => image.starts_with(prefix),
        None => pattern == image,
    };
    !image.contains('@') && shared_images.iter().any(covers)
}

fn unconfirmed(registries: &Registries, tenants: &Source, why: &str) -> RuntimeError {
    registries.unavailable(tenants, format!("it does not say who may have the image: {why}"))
}

fn all_pulls_fail(snapshot: &ClusterSnapshot, service: &Service) -> bool {
    let mut pods = snapshot.pods_of(&service.name).peekable();
    pods.peek().is_some() && pods.all(|pod| pull_error(pod).is_some())
}

/// The image as the tenant names it, with the digest that was chosen before.
fn tenants_source(service: &Service, existing: &ExistingState) -> Source {
    let mut source = Source::of(service);
    if let Some((_, digest)) = existing.images.get(&service.name).and_then(|image| image.split_once('@')) {
        source.image = with_digest(&service.image, digest);
    }
    source
}

fn with_digest(image: &str, digest: &str) -> String {
    if image.contains('@') { image.to_owned() } else { format!("{image}@{digest}") }
}

async fn choose(
    registries: &Registries,
    shared_images: &BTreeSet<String>,
    tenants: Source,
) -> Result<Choice, RuntimeError> {
    let found = registries.look_up(&tenants).await?;
    if let Some(own) = registries.own_sources(&tenants, &found).await.into_iter().next() {
        return Ok(Choice { image: own.image, own_login: own.login });
    }
    registries.check_wait(&tenants)?;
    let image = match found {
        DigestLookup::Digest(digest) => with_digest(&tenants.image, &digest),
        DigestLookup::Unknown(why)
            if tenants.login.is_some() || !is_shared_tag(shared_images, &tenants.image) =>
        {
            return Err(unconfirmed(registries, &tenants, &why));
        }
        // The nodes may have the image, or reach the registry.
        DigestLookup::Unknown(why) => {
            tracing::warn!(
                image = tenants.image,
                why,
                "the digest of an image is not known; its tag is used"
            );
            tenants.image
        }
    };
    Ok(Choice { image, own_login: None })
}

/// Tells whose fault it is that a node could not pull a service's image.
pub(super) async fn explain_failed_pull(
    registries: &Registries,
    service: &Service,
    existing: &ExistingState,
    message: String,
) -> RuntimeError {
    let named = tenants_source(service, existing).image;
    let pulled = existing.images.get(&service.name).unwrap_or(&named);
    let own_login = existing.own_logins.get(&service.name);
    if *pulled != named || own_login.is_some() {
        registries.avoid(&Source { image: pulled.clone(), login: own_login.cloned() });
        return registries.unavailable(&Source::of(service), message);
    }
    registries.explain_failed_pull(&Source::of(service), message).await
}

#[cfg(test)]
mod tests;
