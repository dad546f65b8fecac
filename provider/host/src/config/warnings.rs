//! Settings that are valid, and almost certainly not what the owner meant.

use super::Config;
use crate::values::Mebibytes;

/// What a size becomes whose unit was forgotten. Such a size is in bytes and is rounded up to MiB, so `8`, meant as 8
/// GiB, is this.
const SIZE_WITHOUT_UNIT: Mebibytes = Mebibytes(1);

impl Config {
    /// One sentence for each setting that is valid but probably not meant.
    #[must_use]
    pub fn warnings(&self) -> Vec<String> {
        let lends = self.subnet.as_ref().map(|subnet| subnet.lends).unwrap_or_default();
        let sizes = [
            ("offer.memory", self.offer.memory),
            ("offer.storage", self.offer.storage),
            ("reserve.memory", Some(self.reserve.memory)),
            ("reserve.storage", Some(self.reserve.storage)),
            ("subnet.lends.memory", lends.memory),
            ("subnet.lends.storage", lends.storage),
            ("runtime.disk_floor", Some(self.runtime.disk_floor)),
            ("runtime.image_space", self.runtime.image_space),
            ("runtime.upload_space", self.runtime.upload_space),
        ];
        let suspect = sizes.into_iter().filter(|(_, size)| *size == Some(SIZE_WITHOUT_UNIT));
        suspect
            .map(|(key, _)| {
                format!(
                    "{key} is only 1 MiB, since a number without a unit counts bytes; write \"8Gi\" for 8 GiB"
                )
            })
            .chain(self.traffic_warning())
            .collect()
    }
}
