//! What the headers of an archive's object say about its file, and the order in which a restore applies that.
//!
//! An archive here is no tar file, but an upload with `--archive`. Each file is an object of its own, whose headers
//! keep the file's mode, owner, time, extended attributes, hard links and holes.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::path::Path;

use iono_vault::Object;

use super::attributes::{self, Attributes};
use super::losses::Loss;
use super::xattrs::{self, Inode, Xattrs};
use super::{hard_links, holes};

pub(super) type Headers = BTreeMap<String, String>;

/// The headers that have to go when a file loses what they stand for.
const OPTIONAL_HEADERS: [&str; 4] = [xattrs::HEADER, xattrs::LONG_HEADER, hard_links::HEADER, holes::HEADER];

/// What a restored file, folder or symbolic link gets besides its content.
pub(super) struct Archived {
    pub(super) attributes: Attributes,
    /// The header with its extended attributes, which an older archive lacks.
    pub(super) xattrs: Option<String>,
}

impl Archived {
    /// Reads what an object's file gets, or returns `None` if the object was not stored as an archive.
    pub(super) fn of_object(object: &Object) -> Option<Self> {
        let attributes = Attributes::of_object(object)?;
        Some(Self { attributes, xattrs: xattrs_in(&object.headers).cloned() })
    }

    /// Applies it to a file or a folder whose content is complete, since a write removes capabilities.
    pub(super) fn apply(&self, file: &File) -> io::Result<Vec<Loss>> {
        // A change of the owner removes capabilities and bits of the mode, so it comes first.
        let has_owner = self.attributes.set_owner(file);
        let mut losses = self.apply_xattrs(Inode::Open(file));
        // The mode comes last, since it may forbid setting attributes.
        self.attributes.set_mode_and_time(file, has_owner)?;
        losses.extend((!has_owner).then(lost_owner));
        Ok(losses)
    }

    /// Applies it to the symbolic link with this name in the folder, which `path` names too.
    pub(super) fn apply_to_link(&self, folder: &File, name: &str, path: &Path) -> io::Result<Vec<Loss>> {
        let has_owner = self.attributes.set_owner_of_link(folder, name);
        let mut losses = self.apply_xattrs(Inode::At(path));
        self.attributes.set_time_of_link(folder, name)?;
        losses.extend((!has_owner).then(lost_owner));
        Ok(losses)
    }

    fn apply_xattrs(&self, inode: Inode<'_>) -> Vec<Loss> {
        let Some(header) = &self.xattrs else { return Vec::new() };
        match Xattrs::parse(header) {
            Some(xattrs) => xattrs.apply(inode),
            None => vec![Loss::new("the extended attributes", "the object's header for them is damaged")],
        }
    }
}

fn lost_owner() -> Loss {
    Loss::new("the owner or group", "only root can set them, on a file system that has owners")
}

fn xattrs_in(headers: &Headers) -> Option<&String> {
    headers.get(xattrs::HEADER).or(headers.get(xattrs::LONG_HEADER))
}

/// Gives an object's headers those of its file. The others stay, such as the tags that an S3 client has set.
pub(super) fn update_headers(stored: &mut Headers, of_file: &Headers) {
    let is_archive = of_file.contains_key(attributes::HEADER);
    if is_archive {
        stored.retain(|name, _| !OPTIONAL_HEADERS.contains(&name.as_str()));
    }
    stored.extend(of_file.clone());
}

/// Whether an object's headers say all that those of its file say.
pub(super) fn is_up_to_date(stored: &Headers, of_file: &Headers) -> bool {
    let mut updated = stored.clone();
    update_headers(&mut updated, of_file);
    // To write each object of an older archive again, only to say that it has no extended attributes, is not worth it.
    if xattrs_in(stored).is_none() && xattrs_in(&updated).is_some_and(|header| header == xattrs::NONE) {
        updated.remove(xattrs::HEADER);
    }
    updated == *stored
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_object_is_updated_when_its_file_gains_or_loses_a_property() {
        let mode = (attributes::HEADER, "100644 0 0 0 0");
        let no_xattrs = (xattrs::HEADER, xattrs::NONE);
        let xattr = (xattrs::HEADER, "YQ==:");
        let long_xattr = (xattrs::LONG_HEADER, "YQ==:");
        let link = (hard_links::HEADER, "0 2 1");
        let tags = ("x-amz-tagging", "a=b");
        let headers = |pairs: Vec<(&str, &str)>| -> Headers {
            pairs.into_iter().map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
        };
        for (case, stored, of_file, expected) in [
            ("an older archive", vec![mode], vec![mode, no_xattrs], true),
            ("a client's tags", vec![mode, xattr, tags], vec![mode, xattr], true),
            ("a put without --archive", vec![mode, xattr, link], vec![], true),
            ("a new attribute", vec![mode], vec![mode, xattr], false),
            ("a removed attribute", vec![mode, long_xattr], vec![mode, no_xattrs], false),
            ("a new name", vec![mode, no_xattrs], vec![mode, no_xattrs, link], false),
            ("a removed name", vec![mode, no_xattrs, link], vec![mode, no_xattrs], false),
            ("filled holes", vec![mode, (holes::HEADER, "1")], vec![mode, no_xattrs], false),
        ] {
            let mut stored = headers(stored);
            let of_file = headers(of_file);
            assert_eq!(is_up_to_date(&stored, &of_file), expected, "{case}");
            update_headers(&mut stored, &of_file);
            assert!(is_up_to_date(&stored, &of_file), "{case}");
        }
    }
}
