//! Own images as archives in a folder, for machines without Docker. An archive has the format of `docker save`, and is
//! named after its image's digest.

use std::fs::File;
use std::path::{Path, PathBuf};

use iono_error::{Error, ErrorContext as _, ErrorKind, Result};
use iono_manifest::BlobDigest;

use crate::client::Client;
use crate::docker::Export;

/// The file in which a folder of images has an own image. It is `None` for the name of any other image.
pub fn archive_in(folder: &Path, image: &str) -> Option<PathBuf> {
    BlobDigest::of_image_name(image).map(|digest| path_of(folder, digest))
}

pub(super) fn path_of(folder: &Path, image: BlobDigest) -> PathBuf {
    folder.join(format!("{}.tar", image.hex()))
}

/// The archive of an image, if the client has a folder of images that holds it.
pub(super) fn find(client: &Client, image: BlobDigest) -> Option<PathBuf> {
    let folder = client.image_folder.as_deref()?;
    Some(path_of(folder, image)).filter(|path| path.is_file())
}

/// Unpacks an image's archive into an empty file.
pub(super) async fn read(archive: PathBuf, image: BlobDigest, file: File) -> Result<Export> {
    let failure = format!("cannot read the image in {}", archive.display());
    let read = move || Export::read(File::open(archive)?, file);
    let export = tokio::task::spawn_blocking(read).await.or_fail(ErrorKind::Failed, &failure)?;
    let export = export.or_fail(ErrorKind::Setup, &failure)?;
    if export.configuration.digest != image {
        return Err(Error::new(ErrorKind::Setup, format!("{failure}: it is another one than its name says"))
            .hint("delete that file, and build the image again"));
    }
    Ok(export)
}
