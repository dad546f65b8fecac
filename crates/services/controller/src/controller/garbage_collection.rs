//! Deletes the manifests and images that a service does not need any more.

use std::path::{Path, PathBuf};
use std::time::Duration;

use iono_client::images::archive_in;
use iono_client::{Client, ErrorContext as _, ErrorKind, Result};
use iono_primitives::LeaseId;
use iono_time::{Timestamp, days};

use crate::folder::Folder;

/// A manifest is deleted only after this age. A younger manifest may belong to an order that no view has listed yet.
const MIN_MANIFEST_AGE: Duration = Duration::from_hours(1);
/// An unused image is deleted only after this age. An image arrives before the description that needs it.
const MIN_IMAGE_AGE: Duration = days(1);

/// Deletes the old manifests and images, except the manifests of these orders and these own images.
pub(super) async fn collect(
    client: Client,
    folder: Folder,
    orders: Vec<LeaseId>,
    images: Vec<String>,
) -> Result<()> {
    for record in client.store().deployments().await? {
        let is_old = Timestamp::now().saturating_duration_since(Timestamp::from_secs(record.created))
            > MIN_MANIFEST_AGE;
        if is_old && record.order.is_some_and(|order| !orders.contains(&LeaseId(order))) {
            client.store().remove_deployment(record.hash).await?;
        }
    }
    let images_folder = folder.images();
    let needed: Vec<PathBuf> = images.iter().filter_map(|image| archive_in(&images_folder, image)).collect();
    remove_old_files(&images_folder, &needed).or_fail(ErrorKind::Setup, "cannot delete an old image")
}

fn remove_old_files(folder: &Path, needed: &[PathBuf]) -> std::io::Result<()> {
    if !folder.is_dir() {
        return Ok(());
    }
    for entry in std::fs::read_dir(folder)? {
        let entry = entry?;
        let is_old = entry.metadata()?.modified()?.elapsed().is_ok_and(|age| age > MIN_IMAGE_AGE);
        if is_old && !needed.contains(&entry.path()) {
            std::fs::remove_file(entry.path())?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::fs::File;
    use std::time::SystemTime;

    use super::*;

    #[test]
    fn an_image_is_deleted_only_if_it_is_old_and_not_needed() {
        let folder = tempfile::tempdir().unwrap();
        let paths = ["needed", "new", "old"].map(|name| folder.path().join(name));
        for (path, age) in paths.iter().zip([MIN_IMAGE_AGE * 2, Duration::ZERO, MIN_IMAGE_AGE * 2]) {
            File::create(path).unwrap().set_modified(SystemTime::now() - age).unwrap();
        }
        remove_old_files(folder.path(), &paths[..1]).unwrap();
        assert_eq!(paths.map(|path| path.exists()), [true, true, false]);
    }
}
