//! Weighs the rent that a tenant pays while its images are pulled against the price of a provider that has them ready.
//!
//! To *pull* is to download and unpack an image. The lease is billed meanwhile, so a pull of six minutes adds a tenth
//! to the price of an hour's use.

#[cfg(test)]
mod tests;

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use iono_image_registry::is_same_image;
use iono_lease_api::ReadyImage;
use iono_time::HOUR;

/// How fast a provider is assumed to download and unpack an image. Its own word would let it justify any price.
const PULL_BYTES_PER_SECOND: f64 = 40e6;
/// A pull is spread over at least this time, since short leases are often extended.
const MIN_EXPECTED_USE: Duration = Duration::from_secs(HOUR);
/// A smaller saving, as a share of the rent, would only send all tenants of a common image to the same providers.
const MIN_SAVING: f64 = 0.01;

/// The pulls that an order's lease may begin with.
#[derive(Debug, Default)]
pub(super) struct Pulls {
    /// Compressed bytes by image.
    downloads: BTreeMap<String, u64>,
    ordered: Duration,
}

/// A provider's offer, with the rent during its pulls counted as a part of the price.
#[derive(Debug, Clone, Copy)]
pub(super) struct WeighedOffer {
    pub(super) has_images_ready: bool,
    /// Its score in an auction, without the points for chance.
    pub(super) static_score: u64,
    pub(super) dollars_per_hour: f64,
}

impl Pulls {
    pub(super) fn new(downloads: BTreeMap<String, u64>, ordered: Duration) -> Self {
        Self { downloads, ordered }
    }

    /// Whether they take so long that it is worth asking providers which images they have.
    pub(super) fn matter(&self) -> bool {
        self.share_of_rent(&[]) >= MIN_SAVING
    }

    /// How long they take at a provider that has these images.
    pub(super) fn time(&self, ready: &[ReadyImage]) -> Duration {
        let missing = self.downloads.iter().filter(|(image, _)| !is_among(image, ready));
        let bytes: f64 = missing.map(|(_, bytes)| *bytes as f64).sum();
        Duration::from_secs_f64(bytes / PULL_BYTES_PER_SECOND)
    }

    /// What they add to the rent at a provider that has these images, as a share of it.
    pub(super) fn share_of_rent(&self, ready: &[ReadyImage]) -> f64 {
        self.time(ready).div_duration_f64(self.ordered.max(MIN_EXPECTED_USE))
    }

    /// Whether having these images saves enough to count.
    pub(super) fn are_shortened_by(&self, ready: &[ReadyImage]) -> bool {
        self.share_of_rent(&[]) - self.share_of_rent(ready) >= MIN_SAVING
    }
}

fn is_among(image: &str, ready: &[ReadyImage]) -> bool {
    ready.iter().any(|ReadyImage { name, digest }| {
        is_same_image(image, name) || is_same_image(image, &format!("{name}@{digest}"))
    })
}

/// The offer that would probably win an auction among the providers that have to pull.
pub(super) fn best_rival(offers: &[WeighedOffer]) -> Option<WeighedOffer> {
    let pulling = offers.iter().filter(|offer| !offer.has_images_ready);
    // Prices are not negative, so their bits have the same order.
    pulling.max_by_key(|offer| (offer.static_score, Reverse(offer.dollars_per_hour.to_bits()))).copied()
}

impl WeighedOffer {
    /// Whether the order should go to this provider, and not to the rival that would win an auction. It has to be
    /// cheaper once the pulls are counted, and must not score lower: ready images make up for a higher rent, but not
    /// for a worse record.
    pub(super) fn is_preferred_to(&self, rival: &Self) -> bool {
        self.has_images_ready
            && self.dollars_per_hour < rival.dollars_per_hour
            && self.static_score >= rival.static_score
    }
}
