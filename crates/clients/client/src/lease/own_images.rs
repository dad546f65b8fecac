//! Decides which private images are uploaded for a lease that exists.

use iono_error::Result;
use iono_lease_api::Hosting;

use super::{Lease, terms};
use crate::images::prepare::Preparation;
use crate::manifest::Manifest;
use crate::remote::Permission;

impl Lease {
    /// The manifest with own images in place of its builds and private images. A private image keeps its name if the
    /// lease has it under that name without a login, or if the provider takes no uploads.
    pub(super) async fn with_own_images(&self, manifest: &Manifest) -> Result<Manifest> {
        let mut preparation = Preparation::start(&self.client, manifest).await?;
        if !preparation.has_private_images() {
            return preparation.finish().await;
        }
        let hash = terms::load(self.client.chain(), self.id).await?.manifest_hash;
        if let Some(kept) = self.kept_record(hash).await? {
            preparation.keep_names_of(kept.salted()?.manifest());
        }
        if !self.connect(Permission::Write).await?.hosting().await?.has(Hosting::BLOBS) {
            preparation.keep_all_names();
        }
        preparation.finish().await
    }
}
