//! Settings that are valid, and almost certainly not what the owner meant.

use super::Config;
use crate::values::Mebibytes;

/// A size without a unit is in bytes, and sizes are rounded up to MiB. So `8`, meant as 8 GiB, becomes this.
const SIZE_WITHOUT_UNIT: Mebibytes = Mebibytes(1);

impl Config {
    /// One sentence for each such setting.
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
