//! The images that a provider keeps on its machines, so that their leases start without a pull.

use crate::Hosting;

const FEATURE_PREFIX: &str = "ready=";

/// An image that a provider has pulled in advance, by its own statement.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReadyImage {
    /// The image's name as a manifest would have it, such as `postgres:17`.
    pub name: String,
    /// The digest that the provider has under that name.
    pub digest: String,
}

impl ReadyImage {
    /// Largest number of images that a provider publishes, and that tenants read.
    pub const MAX_PUBLISHED: usize = 16;

    /// Its entry of [`Hosting::features`]: `ready=postgres:17@sha256:…`.
    #[must_use]
    pub fn to_feature(&self) -> String {
        let without_digest = self.name.split('@').next().unwrap_or_default();
        format!("{FEATURE_PREFIX}{without_digest}@{}", self.digest)
    }

    fn from_feature(feature: &str) -> Option<Self> {
        let reference = feature.strip_prefix(FEATURE_PREFIX)?;
        iono_manifest::check_image_reference(reference).ok()?;
        let (name, digest) = reference.split_once('@')?;
        Some(Self { name: name.to_owned(), digest: digest.to_owned() })
    }
}

impl Hosting {
    /// The images that the provider keeps ready. Malformed entries are left out.
    #[must_use]
    pub fn ready_images(&self) -> Vec<ReadyImage> {
        let stated = self.features.iter().filter_map(|feature| ReadyImage::from_feature(feature));
        stated.take(ReadyImage::MAX_PUBLISHED).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(features: Vec<String>) -> Vec<ReadyImage> {
        Hosting { features, ..Hosting::default() }.ready_images()
    }

    #[test]
    fn tenants_read_a_bounded_number_of_well_formed_images() {
        let digest = format!("sha256:{}", "a".repeat(64));
        let postgres = ReadyImage { name: "postgres:17".to_owned(), digest: digest.clone() };
        let pinned = ReadyImage { name: format!("postgres:17@{digest}"), digest: digest.clone() };
        assert_eq!(pinned.to_feature(), postgres.to_feature());
        assert_eq!(read(vec![postgres.to_feature(); 100]), vec![postgres; ReadyImage::MAX_PUBLISHED]);

        let malformed = ["ready=postgres:17".to_owned(), format!("ready=\u{1b}[2J@{digest}")];
        assert_eq!(read(malformed.to_vec()), []);
    }
}
