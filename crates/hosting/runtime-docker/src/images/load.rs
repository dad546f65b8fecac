//! Finds or loads an uploaded image, within the same room as images from registries.
//!
//! A tenant uploads an image as blobs, which belong to its wallet (its escrow account). The engine loads them under a
//! tag that stands for that wallet and that content.
//!
//! The *room* is the most bytes that one image may have, together with the disk that it goes to. An image that did not
//! fit is remembered as *oversized*, so that a retry does not load it again. When the disk is low, images that no
//! container uses are *evicted*.

use std::time::Instant;

use iono_primitives::LeaseId;
use iono_runtime::{EventKind, RuntimeError, Service};

use super::room::{DISK_CHECK_INTERVAL, PullFailure, Room, disk_full};
use super::{Image, Images};
use crate::oversized_images::{Content, Oversize};
use crate::uploaded::Upload;

impl Images {
    /// The image with the id `pinned`, which the service's containers have, or else the wallet's upload. The upload is
    /// loaded if the engine lacks that image. The pull policy does not matter.
    pub(super) async fn get_uploaded(
        &self,
        lease: LeaseId,
        service: &Service,
        upload: Upload,
        pinned: Option<&str>,
    ) -> Result<Image, RuntimeError> {
        let tag = self.uploaded.tag(upload);
        let image = match self.inspect(pinned.unwrap_or(&tag)).await? {
            Some(image) => image,
            None => tokio::select! {
                loaded = self.load_once(lease, service, upload, &tag) => loaded?,
                () = self.lease_locks.wait_for_removal(lease) => {
                    let reason = "the lease is being removed".to_owned();
                    return Err(RuntimeError::ImageUnavailable { image: service.image.clone(), reason });
                }
            },
        };
        // The engine's own digest stays secret, since a registry could name the image by it.
        Ok(Image { digest: upload.config.to_string(), ..image })
    }

    /// Loads an image, unless another lease has done so meanwhile or it is known not to fit.
    async fn load_once(
        &self,
        lease: LeaseId,
        service: &Service,
        upload: Upload,
        tag: &str,
    ) -> Result<Image, RuntimeError> {
        // A wallet's images are loaded one at a time, since its leases often need the same one.
        let _turn = self.uploaded.turn(upload).await;
        if let Some(image) = self.inspect(tag).await? {
            return Ok(image);
        }
        let room = self.make_room(&service.image).await?;
        let content = Content::uploaded(tag);
        if let Some(oversize) = self.oversized.find(&content, room.max_bytes) {
            return Err(room.refusal(&service.image, oversize));
        }
        let loaded = self.load(lease, service, upload, &room).await;
        loaded.map_err(|failure| self.note_failure(failure, content, &room, &service.image))
    }

    /// Has the engine load the upload's blobs, and gives up if the image is too large or the disk runs low.
    async fn load(
        &self,
        lease: LeaseId,
        service: &Service,
        upload: Upload,
        room: &Room,
    ) -> Result<Image, PullFailure> {
        let blobs = self.uploaded.open(upload, room.max_bytes).await?;
        if blobs.unpacked_bytes > room.max_bytes {
            return Err(PullFailure::Oversize(Oversize::Bytes(blobs.unpacked_bytes)));
        }
        // The engine stores the whole archive before it unpacks the layers.
        let needed_bytes = 2 * blobs.unpacked_bytes;
        if self.space.would_be_low(&room.disk, needed_bytes) {
            // A limit of 0 bytes evicts every fetched image that no container uses.
            self.fetched.evict(0).await?;
        }
        if self.space.would_be_low(&room.disk, needed_bytes) {
            return Err(disk_full(&room.disk, &service.image).into());
        }
        let message = format!("loading {}", service.image);
        self.events.log.emit(lease, Some((&service.name, 0)), EventKind::Pulling, message);
        self.fetched.make_folder()?;
        tokio::select! {
            loaded = self.uploaded.load(upload, blobs) => loaded?,
            () = self.until_disk_is_low(room) => return Err(PullFailure::Oversize(Oversize::FilledDisk(Instant::now()))),
        }
        let image = self.inspect(&self.uploaded.tag(upload)).await?;
        let image =
            image.ok_or_else(|| RuntimeError::Engine("an image was loaded, but is not there".to_owned()))?;
        // Records the image as a private one, or removes it again if the engine finds it too large.
        let is_public = false;
        self.admit(&image, is_public, room).await?;
        Ok(image)
    }

    async fn until_disk_is_low(&self, room: &Room) {
        while !self.space.is_disk_low(&room.disk) {
            tokio::time::sleep(DISK_CHECK_INTERVAL).await;
        }
    }
}
