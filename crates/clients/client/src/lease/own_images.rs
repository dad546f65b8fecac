//! Decides which private images are uploaded for a lease that exists.
//!
//! An *own* image is one that the tenant's Docker has built or pulled. The manifest names it by its digest, and the
//! client uploads it to the provider. A private image that *keeps its name* is not uploaded, and the provider has to
//! get it by that name itself.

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
