//! Resolves image tags to digests, so that all pods of a lease run the same image.

use std::collections::{BTreeMap, BTreeSet};

use futures::future::try_join_all;
use iono_image_registry::DigestLookup;
use iono_runtime::{PullPolicy, RuntimeError, Service};

/// Images of the services with their digests, by service. If a registry is unreachable, the tag is kept: the nodes
/// may have the image or reach the registry.
///
/// # Errors
/// As [`iono_image_registry::resolve_digest`].
pub(super) async fn pin_digests(
    services: Vec<&Service>,
    private_registries: &BTreeSet<String>,
) -> Result<BTreeMap<String, String>, RuntimeError> {
    let lookups =
        services.into_iter().filter(|service| service.pull != PullPolicy::Never).map(|service| async {
            let Service { name, image, credentials, .. } = service;
            match iono_image_registry::resolve_digest(image, credentials.as_ref(), private_registries).await?
            {
                DigestLookup::Digest(digest) if !image.contains('@') => {
                    Ok(Some((name.clone(), format!("{image}@{digest}"))))
                }
                DigestLookup::Digest(_) => Ok(None),
                DigestLookup::Unknown(why) => {
                    tracing::warn!(image, why, "the digest of an image is not known; its tag is used");
                    Ok(None)
                }
            }
        });
    Ok(try_join_all(lookups).await?.into_iter().flatten().collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn images_that_are_never_pulled_are_not_looked_up() {
        let service = |pull| Service { pull, ..Service::new("app", "localhost:1/app") };
        let never = service(PullPolicy::Never);
        assert_eq!(pin_digests(vec![&never], &BTreeSet::new()).await, Ok(BTreeMap::new()));
        let other = service(PullPolicy::IfNotPresent);
        assert!(pin_digests(vec![&other], &BTreeSet::new()).await.is_err(), "it is on a private network");
    }
}
