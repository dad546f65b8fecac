//! Builds a manifest's images and reads its secrets before it is ordered.

use iono_error::Result;
use iono_manifest::Mode;

use super::place::OrderOptions;
use crate::client::Client;
use crate::images::prepare::Preparation;
use crate::manifest::{Manifest, Placement, PreparedManifest, invalid_manifest};

impl Client {
    /// Builds a manifest's images and reads its secrets, as an order with these options would. Nothing is sent.
    pub async fn prepare_manifest(
        &self,
        manifest: &Manifest,
        options: &OrderOptions,
    ) -> Result<PreparedManifest> {
        let built = self.with_own_images(manifest, options).await?;
        let deployment = built.deployable(self)?;
        let lease = built.resolve(&deployment).map_err(|found| invalid_manifest(&built.path, &found))?;
        let placement = Placement {
            light_nodes: deployment.mode == Mode::Fizz,
            region: deployment.region,
            strict_region: deployment.strict_region,
            verified: deployment.verified,
            attested: self.is_attested_only() || iono_manifest::requires_attestation(&built.text),
            trust_tier: deployment.trust_tier,
            attributes: deployment.attributes,
            providers: deployment.providers,
            architecture: built.architecture().map(str::to_owned),
        };
        Ok(PreparedManifest { lease, placement })
    }

    /// The manifest with own images in place of its builds, and of the private images that its bidders would take.
    pub(crate) async fn with_own_images(
        &self,
        manifest: &Manifest,
        options: &OrderOptions,
    ) -> Result<Manifest> {
        let mut preparation = Preparation::start(self, manifest).await?;
        if preparation.has_private_images() && self.bidders_refuse_uploads(manifest, options).await? {
            preparation.keep_all_names();
        }
        preparation.finish().await
    }
}
