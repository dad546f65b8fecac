//! The header by which the names of one file find each other again.
//!
//! Each name is an ordinary object with the whole content. No object refers to another, so any of them can be fetched
//! alone, replaced or removed.

use std::os::unix::ffi::OsStrExt as _;
use std::path::Path;

use iono_vault::Object;
use serde::Serialize;

/// The header that marks one of several names of a file. S3 clients see it as a user's metadata, and keep it when they
/// copy the object.
pub(super) const HEADER: &str = "x-amz-meta-iono-hard-link";

/// Tells a file from the others of the same upload's folder.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize)]
pub(super) struct FileId(u128);

/// One of several names of a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct HardLink {
    pub(super) file: FileId,
    /// How many names the file had within the upload's folder.
    pub(super) names: usize,
    /// How many parts this name's path has below that folder.
    depth: usize,
}

impl HardLink {
    /// Both paths are relative to the upload's folder. The id follows from the file's first name, and not from its inode,
    /// so that a restored folder has the same ids as its original.
    pub(super) fn new(path: &Path, first_path: &Path, names: usize) -> Self {
        let mut id = [0; size_of::<u128>()];
        blake3::Hasher::new().update(first_path.as_os_str().as_bytes()).finalize_xof().fill(&mut id);
        Self { file: FileId(u128::from_be_bytes(id)), names, depth: path.components().count() }
    }

    pub(super) fn of_object(object: &Object) -> Option<Self> {
        Self::parse(object.headers.get(HEADER)?)
    }

    pub(super) fn to_header(self) -> String {
        format!("{:032x} {} {}", self.file.0, self.names, self.depth)
    }

    fn parse(header: &str) -> Option<Self> {
        // A later release may add fields.
        let mut fields = header.split(' ');
        Some(Self {
            file: FileId(u128::from_str_radix(fields.next()?, 16).ok()?),
            names: fields.next()?.parse().ok()?,
            depth: fields.next()?.parse().ok()?,
        })
    }

    /// The upload's folder, as the beginning of this name's key. Two copies of a folder have the same ids, and their
    /// files must stay apart.
    pub(super) fn folder_in(self, key: &str) -> &str {
        let slash = key.rmatch_indices('/').nth(self.depth.saturating_sub(1));
        slash.map_or("", |(end, _)| &key[..end])
    }
}

#[cfg(test)]
mod tests {
    use rand::rngs::StdRng;
    use rand::{RngExt as _, SeedableRng as _};

    use super::*;

    #[test]
    fn any_hard_link_is_read_back_and_a_cut_header_is_none() {
        let mut random = StdRng::seed_from_u64(1);
        for _ in 0..1_000 {
            let link = HardLink {
                file: FileId(random.random()),
                names: random.random_range(0..=usize::MAX),
                depth: random.random_range(0..=usize::MAX),
            };
            let header = link.to_header();
            assert_eq!(HardLink::parse(&header), Some(link));
            assert_eq!(HardLink::parse(&format!("{header} later")), Some(link));
            let cut = random.random_range(0..=header.rfind(' ').unwrap());
            assert_eq!(HardLink::parse(&header[..cut]), None, "{header} up to {cut}");
            assert_eq!(link.folder_in("a/b"), "");
        }
    }

    #[test]
    fn each_name_finds_the_folder_of_its_upload() {
        for (path, key, expected) in [
            ("a", "monday/srv/a", "monday/srv"),
            ("deep/er/b", "monday/srv/deep/er/b", "monday/srv"),
            ("deep/er/b", "tuesday/deep/er/b", "tuesday"),
            ("deep/er/b", "deep/er/b", ""),
        ] {
            assert_eq!(HardLink::new(Path::new(path), Path::new("a"), 2).folder_in(key), expected, "{key}");
        }
    }
}
