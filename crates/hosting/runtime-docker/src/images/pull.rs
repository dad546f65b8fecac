//! Has the engine pull an image, from the provider's own mirrors and logins or from the registry that the tenant names.

use std::collections::HashMap;
use std::time::Instant;

use bollard::auth::DockerCredentials;
use bollard::query_parameters::{CreateImageOptionsBuilder, TagImageOptionsBuilder};
use futures::TryStreamExt;
use iono_image_registry::{DigestLookup, Source};
use iono_runtime::{EventKind, RuntimeError, Service};

use super::room::{DISK_CHECK_INTERVAL, PullFailure, Room};
use super::{Image, Images, Purpose};
use crate::engine::labels::UPLOADED_IMAGE;
use crate::engine::to_runtime_error;
use crate::oversized_images::{Content, Oversize};

impl Images {
    /// Fetches an image, unless it is known not to fit.
    pub(super) async fn fetch(
        &self,
        purpose: Purpose,
        service: &Service,
        found: &DigestLookup,
    ) -> Result<Image, RuntimeError> {
        let room = match purpose {
            Purpose::Lease(_) => self.make_room(&service.image).await?,
            Purpose::Prefetch => self.room_beside_prefetched(&service.image).await?,
        };
        let content = Content::new(&service.image, found, purpose.lease());
        if let Some(oversize) = self.oversized.find(&content, room.max_bytes) {
            return Err(room.refusal(&service.image, oversize));
        }
        if let Some(lease) = purpose.lease() {
            let message = format!("fetching {}", service.image);
            self.events.log.emit(lease, Some((&service.name, 0)), EventKind::Pulling, message);
        }
        let pulled = self.pull_from_any_source(service, found, &room).await;
        pulled.map_err(|failure| self.note_failure(failure, content, &room, &service.image))
    }

    /// Pulls from the provider's own mirrors and logins, and if they fail, from the registry that the tenant has named.
    /// That one comes last, so that the tenant never sees an error of the others.
    async fn pull_from_any_source(
        &self,
        service: &Service,
        found: &DigestLookup,
        room: &Room,
    ) -> Result<Image, PullFailure> {
        let tenant_source = Source::of(service);
        for source in self.registries.own_sources(&tenant_source, found).await {
            match self.pull(service, &source, room).await {
                Ok(image) => {
                    self.add_name(&image, &service.image).await;
                    return Ok(image);
                }
                Err(PullFailure::Source(error)) => {
                    tracing::warn!(%error, "a mirror or login of `runtime.registry` failed")
                }
                Err(failure) => return Err(failure),
            }
        }
        self.registries.check_wait(&tenant_source).map_err(PullFailure::Source)?;
        // Layers that come with a login are recorded as this tenant's before the engine can share them with other
        // pulls.
        self.claim_before_pull(service).await?;
        self.pull(service, &tenant_source, room).await
    }

    /// Pulls from one source, and records the image if it is new on this machine.
    async fn pull(&self, service: &Service, source: &Source, room: &Room) -> Result<Image, PullFailure> {
        let before = self.inspect(&service.image).await?;
        self.download(source, room).await?;
        let Some(image) = self.inspect(&source.image).await? else {
            let reason = "it was fetched, but is not there".to_owned();
            return Err(PullFailure::Source(RuntimeError::ImageUnavailable {
                image: source.image.clone(),
                reason,
            }));
        };
        // Only a new image is recorded as fetched. One that was here before may be the owner's, which must never be
        // evicted.
        if before.is_none_or(|before| before.id != image.id) {
            self.admit(&image, service.credentials.is_none(), room).await?;
        }
        if image.is_uploaded {
            return Err(PullFailure::Source(RuntimeError::ImageUnavailable {
                image: source.image.clone(),
                reason: format!("it has the label {UPLOADED_IMAGE}, which is reserved"),
            }));
        }
        Ok(image)
    }

    /// Has the engine pull an image, and stops it when the image outgrows its room.
    async fn download(&self, source: &Source, room: &Room) -> Result<(), PullFailure> {
        let options = CreateImageOptionsBuilder::default().from_image(&with_tag(&source.image)).build();
        let credentials = source.login.as_ref().map(|login| DockerCredentials {
            username: Some(login.username.expose().to_owned()),
            password: Some(login.password.expose().to_owned()),
            serveraddress: (!login.host.is_empty()).then(|| login.host.clone()),
            ..Default::default()
        });
        let progress = self.engine.docker()?.create_image(Some(options), None, credentials);
        let mut progress = std::pin::pin!(progress);
        let mut disk_check = tokio::time::interval(DISK_CHECK_INTERVAL);
        // Sizes of its compressed layers; unpacked they take more.
        let mut layers: HashMap<String, u64> = HashMap::new();
        loop {
            tokio::select! {
                step = progress.try_next() => match step {
                    Ok(Some(step)) => {
                        let size = step.progress_detail.and_then(|detail| u64::try_from(detail.total?).ok());
                        layers.extend(step.id.zip(size));
                    }
                    Ok(None) => return Ok(()),
                    Err(error) => return Err(self.explain(source, to_runtime_error(error)).await),
                },
                _ = disk_check.tick() => if self.space.is_disk_low(&room.disk) {
                    return Err(PullFailure::Oversize(Oversize::FilledDisk(Instant::now())));
                }
            }
            let packed_bytes = layers.values().copied().fold(0, u64::saturating_add);
            if packed_bytes > room.max_bytes {
                return Err(PullFailure::Oversize(Oversize::Bytes(packed_bytes)));
            }
        }
    }

    /// Decides whether the engine's error in a pull is the fault of the source or of this machine.
    async fn explain(&self, source: &Source, error: RuntimeError) -> PullFailure {
        match error {
            RuntimeError::Engine(message)
            | RuntimeError::NotFound(message)
            | RuntimeError::Refused(message) => {
                PullFailure::Source(self.registries.explain_failed_pull(source, message).await)
            }
            // The disk had room a second ago, and the engine's "no space" may only quote a tenant's registry. So this
            // counts as an outage of the registry, for which neither tenant nor provider is blamed.
            RuntimeError::NoSpace(message) => {
                PullFailure::Source(self.registries.unavailable(source, message))
            }
            other => PullFailure::Machine(other),
        }
    }

    /// Gives an image that was pulled by its digest the tag under which the next lease looks for it.
    async fn add_name(&self, image: &Image, name: &str) {
        let name = with_tag(name);
        let Some((repository, tag)) = name.rsplit_once(':').filter(|_| !name.contains('@')) else { return };
        let Ok(docker) = self.engine.docker() else { return };
        let options = TagImageOptionsBuilder::default().repo(repository).tag(tag).build();
        if let Err(error) = docker.tag_image(&image.id, Some(options)).await {
            tracing::warn!(name, %error, "an image cannot be tagged; the next lease pulls it again");
        }
    }
}

/// The reference with a tag: without one the engine would fetch all tags that there are.
fn with_tag(image: &str) -> String {
    let name = image.rsplit('/').next().unwrap_or(image);
    if name.contains(':') || name.contains('@') { image.to_owned() } else { format!("{image}:latest") }
}

#[cfg(test)]
mod tests {
    use super::with_tag;
    use rstest::rstest;

    #[rstest]
    #[case("nginx", "nginx:latest")]
    #[case("nginx:1", "nginx:1")]
    #[case("host:5000/nginx", "host:5000/nginx:latest")]
    #[case("host:5000/nginx:1", "host:5000/nginx:1")]
    #[case("nginx@sha256:00", "nginx@sha256:00")]
    fn adds_the_tag_that_is_meant(#[case] image: &str, #[case] expected: &str) {
        assert_eq!(with_tag(image), expected);
    }
}
