//! Pulls the images that the owner keeps ready, and protects them from eviction.

use iono_runtime::{RuntimeError, Service};

use super::room::{Room, disk_full};
use super::{Images, Purpose};

impl Images {
    /// See [`iono_runtime::Runtime::prefetch_image`]. The image is pulled as for a tenant without a login, so that every
    /// tenant may use it.
    pub(crate) async fn prefetch(&self, name: &str) -> Result<String, RuntimeError> {
        let disk = self.space.layers_dir().await?;
        if self.space.is_disk_low(&disk) {
            return Err(disk_full(&disk, name));
        }
        let service = Service::new("prefetch", name);
        let image = self.permitted_image(Purpose::Prefetch, &service).await?;
        let digest = image.digest.clone();
        self.prefetched.lock().insert(name.to_owned(), image);
        Ok(digest)
    }

    pub(crate) fn release(&self, name: &str) {
        self.prefetched.lock().remove(name);
    }

    /// The room for pulling an image beside those that are prefetched. Eviction cannot take prefetched images, so
    /// together they have to stay within the space for images.
    pub(super) async fn room_beside_prefetched(&self, name: &str) -> Result<Room, RuntimeError> {
        let room = self.make_room(name).await?;
        let prefetched = self.prefetched.lock();
        let others = prefetched.iter().filter(|(other, _)| *other != name);
        let taken_bytes: u64 = others.map(|(_, image)| image.bytes).sum();
        Ok(Room { max_bytes: room.max_bytes.saturating_sub(taken_bytes), ..room })
    }
}
