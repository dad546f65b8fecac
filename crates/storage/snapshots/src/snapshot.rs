//! The record of a snapshot.

use std::ops::Range;

use iono_client::size::format_bytes;
use iono_client::{Error, ErrorKind, Result};
use iono_lease_api::ReplicaVolume;
use serde::{Deserialize, Serialize};

use crate::name::SnapshotName;
use crate::volumes::DeclaredVolume;

/// The version of the record that this release writes, and the newest that it reads.
pub(crate) const FORMAT: u32 = 1;

/// A complete snapshot.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Snapshot {
    /// The version of this record's format.
    pub format: u32,
    /// The name of its series.
    pub series: String,
    /// Its number in that series.
    pub number: u32,
    /// The lease whose volumes it has.
    pub lease: u64,
    /// When it was begun, in unix seconds.
    pub taken_at: u64,
    /// Whether the workload stood still. Otherwise a hook has run.
    pub stopped: bool,
    /// Tells its archive from those of other attempts at the same number.
    pub attempt: u32,
    /// The size of its archive.
    pub bytes: u64,
    /// Its volumes.
    pub volumes: Vec<StoredVolume>,
}

/// A volume in a snapshot.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredVolume {
    /// Whose volume it is.
    #[serde(flatten)]
    pub place: ReplicaVolume,
    /// The size of its files.
    pub file_bytes: u64,
    /// The bytes of the archive that are its entries.
    pub range: Range<u64>,
}

impl Snapshot {
    /// Its name with its number.
    pub fn name(&self) -> SnapshotName {
        SnapshotName { series: self.series.clone(), number: Some(self.number) }
    }

    /// Fails unless each of its volumes has a place among these. Further ones start empty.
    pub fn require_fit(&self, declared: &[DeclaredVolume]) -> Result<()> {
        let name = self.name();
        for StoredVolume { place, file_bytes, .. } in &self.volumes {
            let Some(target) = declared.iter().find(|target| target.place == *place) else {
                let why = format!("the snapshot {name} has the volume {place}, which the manifest lacks");
                return Err(Error::new(ErrorKind::Manifest, why)
                    .hint("keep the names of services and volumes, and the number of replicas"));
            };
            if *file_bytes > target.bytes {
                let needed = format_bytes(*file_bytes);
                let why = format!(
                    "the snapshot {name} has {needed} in {place}, which holds {}",
                    format_bytes(target.bytes)
                );
                return Err(Error::new(ErrorKind::Manifest, why).hint("make that volume larger"));
            }
        }
        Ok(())
    }
}
