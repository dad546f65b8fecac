//! Lets a restore write a file with several names once, and link the other names to it.

use std::collections::HashMap;
use std::path::PathBuf;
use std::sync::Arc;

use iono_vault::{Object, ObjectName, encode};
use parking_lot::Mutex;

use super::archived::Archived;
use super::hard_links::HardLink;
use super::losses::{Loss, Losses};
use super::restore::Restored;

/// The files with several names that a restore has met. Their names are fetched at the same time, so each has a lock.
#[derive(Default)]
pub(super) struct LinkedFiles(Mutex<HashMap<blake3::Hash, Arc<tokio::sync::Mutex<LinkedFile>>>>);

pub(super) struct LinkedFile {
    /// The file that further names are linked to.
    pub(super) restored: Option<Restored>,
    /// How many of its names the restore has not met yet.
    pub(super) missing_names: usize,
}

impl LinkedFiles {
    /// The file of which an object is one name. It is `None` for a file with no other name.
    pub(super) fn of_object(
        &self,
        name: &ObjectName,
        object: &Object,
    ) -> Option<Arc<tokio::sync::Mutex<LinkedFile>>> {
        let link = HardLink::of_object(object)?;
        let identity = identity(name, object, link)?;
        let unseen = || Arc::new(LinkedFile { restored: None, missing_names: link.names }.into());
        Some(Arc::clone(self.0.lock().entry(identity).or_insert_with(unseen)))
    }

    /// Adds a loss for each file that has got fewer names than it had.
    pub(super) fn report_missing_names(self, losses: &mut Losses) {
        let files = self.0.into_inner().into_values().filter_map(Arc::into_inner);
        let incomplete = files.map(tokio::sync::Mutex::into_inner).filter(|file| file.missing_names > 0);
        let mut paths: Vec<PathBuf> = incomplete.filter_map(|file| Some(file.restored?.path)).collect();
        paths.sort();
        for path in paths {
            let why = "another name was not among the fetched objects, or has another version of the file";
            losses.add(&path, [Loss::new("a hard link", why)]);
        }
    }
}

/// A hash that is equal for the objects that are restored as hard links of one file. It covers their content and
/// attributes too, since these can differ: one object may be older than the others, as after an interrupted upload, or
/// a program that knows no hard links may have changed it.
fn identity(name: &ObjectName, object: &Object, link: HardLink) -> Option<blake3::Hash> {
    let Archived { attributes, xattrs } = Archived::of_object(object)?;
    let file = (link.folder_in(name.key()), link.file);
    let content = (&object.etag, object.size());
    Some(blake3::hash(&encode(&(file, content, attributes.to_header(), xattrs))))
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::super::{attributes, xattrs};
    use super::*;

    #[test]
    fn only_equal_objects_of_one_upload_become_one_file() {
        let identity_of = |key: &str, first_path: &str, etag: &str, mode: &str, xattrs: &str| {
            let (_, path) = key.split_once('/').unwrap();
            let link = HardLink::new(Path::new(path), Path::new(first_path), 2);
            let mut object = Object { etag: etag.to_owned(), ..Object::empty(0) };
            object.headers.insert(attributes::HEADER.to_owned(), format!("{mode} 0 0 0 0"));
            object.headers.insert(xattrs::HEADER.to_owned(), xattrs.to_owned());
            identity(&ObjectName::new("backup", key).unwrap(), &object, link).unwrap()
        };
        let first = identity_of("srv/a", "a", "1", "100644", "none");
        assert_eq!(identity_of("srv/sub/b", "a", "1", "100644", "none"), first);
        for other in [
            identity_of("copy/b", "a", "1", "100644", "none"),
            identity_of("srv/b", "b", "1", "100644", "none"),
            identity_of("srv/b", "a", "2", "100644", "none"),
            identity_of("srv/b", "a", "1", "100600", "none"),
            identity_of("srv/b", "a", "1", "100644", "YQ==:"),
        ] {
            assert_ne!(other, first);
        }
    }
}
