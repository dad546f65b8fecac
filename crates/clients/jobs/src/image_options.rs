//! Takes a job's image from this machine's Docker.

use iono_client::images::{Dockerfile, Resolution};
use iono_client::{Client, Event, Result};

use crate::image::pinned;
use crate::manifest::{SERVICE, manifest};
use crate::manifest_builder::validate;
use crate::offer::order_options;
use crate::settings::JobSettings;
use crate::spec::JobSpec;

/// How this machine's Docker provides a job's image. Start from the default, and set the fields that you need.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct ImageOptions {
    /// What to build in place of the job's image.
    pub build: Option<Dockerfile>,
    /// The platform to build or pull for, such as `linux/arm64`.
    pub platform: Option<String>,
}

impl ImageOptions {
    /// Builds the image, or takes it from Docker if its registry would refuse a provider. Each lease then gets it by an
    /// upload. Call this before the job is created.
    pub async fn apply(&self, client: &Client, spec: &mut JobSpec, settings: &mut JobSettings) -> Result<()> {
        if let Some(dockerfile) = &self.build {
            settings.named_image = Some(dockerfile.path.display().to_string());
            spec.image = client.build_image(dockerfile, self.platform.as_deref()).await?;
            // The tenant's code is in this image, so a command's relative paths are meant for its folder.
            let workdir = client.image_command(&spec.image, None).await?.workdir;
            settings.workdir.get_or_insert(workdir);
        } else if settings.registry_login.is_none() {
            settings.named_image = Some(spec.image.clone());
            spec.image = match client.resolve_image(&spec.image, None).await {
                Resolution::Digest(digest) => pinned(&spec.image, &digest),
                Resolution::Refused(reason) => self.take_from_docker(client, spec, reason).await?,
                Resolution::Unknown => return Ok(()),
            };
        }
        Ok(())
    }

    /// If nobody takes an upload, or Docker can neither pull nor find the image, its name stays: a provider may have it.
    async fn take_from_docker(&self, client: &Client, spec: &JobSpec, reason: String) -> Result<String> {
        let image = spec.image.as_str();
        if bidders_refuse_uploads(client, spec).await? {
            client.emit(Event::ImageNotUploaded { image: image.to_owned(), reason });
            return Ok(image.to_owned());
        }
        if let Err(error) = client.pull_image(image, self.platform.as_deref()).await {
            if !client.has_local_image(image).await {
                client.emit(Event::ImageRefused { reason, error });
                return Ok(image.to_owned());
            }
            client.emit(Event::LocalImageUsed { image: image.to_owned() });
        }
        client.adopt_image_for(image, self.platform.as_deref()).await
    }
}

async fn bidders_refuse_uploads(client: &Client, spec: &JobSpec) -> Result<bool> {
    let tokens = client.tokens_at_feed_prices().await?;
    let token = client.pick_token(&tokens, spec.terms.token.as_deref())?;
    let manifest = manifest(spec, &JobSettings::default(), SERVICE)?;
    validate(&manifest)?;
    client.bidders_refuse_uploads(&manifest, &order_options(&spec.terms, token)).await
}
