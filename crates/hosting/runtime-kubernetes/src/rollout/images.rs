//! A tag can move between two pulls, and a node's cache holds the private images of all tenants. So this module
//! chooses what the nodes pull for a service: a digest, so that all its pods run the same image.
//!
//! A [`Source`] is an image's name with a login. The *tenant's source* is the one in the manifest. The provider's *own
//! sources* are its mirror and its own login at the registry, which are used only for public images.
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

/// Chooses for each service that has no image yet, and again for one whose image no node could pull. `state` has the
/// earlier choices, and receives the new ones.
///
/// # Errors
/// As [`Registries::look_up`] and [`Registries::check_wait`].
pub(super) async fn choose_all(
    registries: &Registries,
    shared_images: &BTreeSet<String>,
    workload: &Workload,
    before: &ClusterSnapshot,
    state: &mut ExistingState,
) -> Result<(), RuntimeError> {
    for service in &workload.services {
        if !state.images.contains_key(&service.name)
            && let Some(image) = confirm_cached(registries, shared_images, service).await?
        {
            state.images.insert(service.name.clone(), image);
        }
    }
    let needs_choice =
        |service: &&Service| !state.images.contains_key(&service.name) || all_pulls_fail(before, service);
    let pulled = workload.services.iter().filter(|service| service.pull != PullPolicy::Never);
    let unchosen: Vec<&Service> = pulled.filter(needs_choice).collect();
    let choices =
        unchosen.iter().map(|service| choose(registries, shared_images, tenants_source(service, state)));
    let choices = try_join_all(choices).await?;
    for (service, choice) in unchosen.into_iter().zip(choices) {
        state.images.insert(service.name.clone(), choice.image);
        state.own_logins.remove(&service.name);
        if let Some(login) = choice.own_login {
            state.own_logins.insert(service.name.clone(), login);
        }
    }
    Ok(())
}

/// Keeps a service from running another tenant's image out of a node's cache, where no registry checks a login.
///
/// A service could try that in two ways. It could name an image's id, which is refused. Or it could ask never to pull,
/// and then the registry has to confirm that this tenant may have the image, unless the tag is shared. In that case the
/// image is returned with its digest, since a node may have other content under its tag.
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

fn unconfirmed(registries: &Registries, tenant_source: &Source, why: &str) -> RuntimeError {
    registries.unavailable(tenant_source, format!("it does not say who may have the image: {why}"))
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
    tenant_source: Source,
) -> Result<Choice, RuntimeError> {
    let found = registries.look_up(&tenant_source).await?;
    if let Some(own) = registries.own_sources(&tenant_source, &found).await.into_iter().next() {
        return Ok(Choice { image: own.image, own_login: own.login });
    }
    // The registry may have asked for a pause in the pulls from the tenant's source. That does not concern the
    // provider's own sources, so they are tried first.
    registries.check_wait(&tenant_source)?;
    let image = match found {
        DigestLookup::Digest(digest) => with_digest(&tenant_source.image, &digest),
        DigestLookup::Unknown(why)
            if tenant_source.login.is_some() || !is_shared_tag(shared_images, &tenant_source.image) =>
        {
            return Err(unconfirmed(registries, &tenant_source, &why));
        }
        // The nodes may have the image, or reach the registry.
        DigestLookup::Unknown(why) => {
            tracing::warn!(
                image = tenant_source.image,
                why,
                "the digest of an image is not known; its tag is used"
            );
            tenant_source.image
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

    // The pull went through the provider's mirror or login. The next choice avoids that source.
    if *pulled != named || own_login.is_some() {
        registries.avoid(&Source { image: pulled.clone(), login: own_login.cloned() });
        return registries.unavailable(&Source::of(service), message);
    }
    registries.explain_failed_pull(&Source::of(service), message).await
}

#[cfg(test)]
mod tests;
