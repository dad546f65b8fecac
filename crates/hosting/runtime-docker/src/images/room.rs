//! Keeps a new image within the room that the node has for it, whether it is pulled or loaded from an upload.

use std::path::{Path, PathBuf};
use std::time::Duration;

use iono_runtime::RuntimeError;

use super::{Image, Images};
use crate::oversized_images::{Content, Oversize};

/// How often free disk space is checked while an image is fetched.
pub(super) const DISK_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// The room that a pull has.
pub(super) struct Room {
    /// The limit for all images together.
    pub(super) max_bytes: u64,
    /// The folder in which the engine keeps them.
    pub(super) disk: PathBuf,
}

impl Room {
    pub(super) fn refusal(&self, image: &str, oversize: Oversize) -> RuntimeError {
        match oversize {
            Oversize::Bytes(_) => RuntimeError::ImageUnavailable {
                image: image.to_owned(),
                reason: format!(
                    "it is larger than the {} MiB that this provider has for images",
                    self.max_bytes >> 20
                ),
            },
            Oversize::FilledDisk(_) => disk_full(&self.disk, image),
        }
    }
}

/// Why a pull from one source failed.
pub(super) enum PullFailure {
    Oversize(Oversize),
    /// Another source may succeed.
    Source(RuntimeError),
    /// The engine or this machine has failed, so no other source is tried.
    Machine(RuntimeError),
}

impl From<RuntimeError> for PullFailure {
    fn from(error: RuntimeError) -> Self {
        Self::Machine(error)
    }
}

impl Images {
    /// The error for a failed pull. An image that did not fit is remembered, so that a retry does not download it.
    pub(super) fn note_failure(
        &self,
        failure: PullFailure,
        content: Content,
        room: &Room,
        image: &str,
    ) -> RuntimeError {
        match failure {
            PullFailure::Oversize(oversize) => {
                self.oversized.add(content, oversize);
                room.refusal(image, oversize)
            }
            PullFailure::Source(error) | PullFailure::Machine(error) => error,
        }
    }

    /// The room for a pull. On a disk that is low, all unused images are evicted first; fails if it stays low.
    pub(super) async fn make_room(&self, image: &str) -> Result<Room, RuntimeError> {
        let (max_bytes, disk) = self.space.limit().await?;
        if self.space.is_disk_low(&disk) {
            self.fetched.evict(0).await?;
        }
        if self.space.is_disk_low(&disk) {
            return Err(disk_full(&disk, image));
        }
        Ok(Room { max_bytes, disk })
    }

    /// Records a new image, or removes it again if the engine finds it too large.
    pub(super) async fn admit(&self, image: &Image, is_public: bool, room: &Room) -> Result<(), PullFailure> {
        self.fetched.add(&image.id, is_public)?;
        if image.bytes > room.max_bytes {
            self.fetched.remove(&image.id).await?;
            return Err(PullFailure::Oversize(Oversize::Bytes(image.bytes)));
        }
        Ok(())
    }
}

pub(super) fn disk_full(disk: &Path, image: &str) -> RuntimeError {
    RuntimeError::NoSpace(format!("the disk of {} is full; {image} was not fetched", disk.display()))
}
