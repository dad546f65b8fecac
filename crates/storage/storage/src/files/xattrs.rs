//! The extended attributes of a file. Linux keeps ACLs and capabilities among them.

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::fs::File;
use std::io;
use std::os::unix::ffi::{OsStrExt as _, OsStringExt as _};
use std::path::Path;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use nix::errno::Errno;
use xattr::FileExt as _;

use super::losses::Loss;

/// The header with a file's extended attributes. S3 clients see it as a user's metadata, and keep it when they copy the
/// object.
pub(super) const HEADER: &str = "x-amz-meta-iono-xattrs";
/// The header that takes the place of [`HEADER`] for a long value. S3 does not serve it, since clients refuse long
/// headers.
pub(super) const LONG_HEADER: &str = "iono-xattrs";
/// The value for a file without extended attributes. An archive that has neither header does not say whether the file
/// had some.
pub(super) const NONE: &str = "none";

/// Largest length of a header that S3 serves. AWS takes 2 KB of metadata, and the archive's other headers need room
/// too.
const MAX_SERVED_BYTES: usize = 1 << 10;
/// Largest length of a header. It has room for three of Linux's largest values, and fits a commit with any record.
const MAX_HEADER_BYTES: usize = 320 << 10;
/// The longest name that Linux takes.
const MAX_NAME_BYTES: usize = 255;
const ACL_NAMES: [&str; 2] = ["system.posix_acl_access", "system.posix_acl_default"];

/// The extended attributes of a file, by their names.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Xattrs(BTreeMap<OsString, Vec<u8>>);

/// What has extended attributes.
#[derive(Clone, Copy)]
pub(super) enum Inode<'a> {
    Open(&'a File),
    /// If the path names a symbolic link, this is the link and not its target.
    At(&'a Path),
}

impl Xattrs {
    /// Returns the extended attributes that can be read and fit a header, and a loss for each other one.
    pub(super) fn read(inode: Inode<'_>) -> (Self, Vec<Loss>) {
        let names = match inode.names() {
            Ok(names) => names,
            Err(error) if is_unsupported(&error) => Vec::new(),
            Err(error) => return (Self::default(), vec![Loss::new("the extended attributes", error)]),
        };
        Self::gather(names, |name| inode.get(name))
    }

    fn gather(
        mut names: Vec<OsString>,
        value_of: impl Fn(&OsStr) -> io::Result<Option<Vec<u8>>>,
    ) -> (Self, Vec<Loss>) {
        // In this order, capabilities and ACLs get their room before a user's own attributes.
        names.sort();
        let mut kept = Self::default();
        let mut losses = Vec::new();
        let mut header_bytes = 0;
        for name in names {
            match value_of(&name) {
                Ok(Some(value)) => {
                    let field_bytes = field(&name, &value).len() + " ".len();
                    if header_bytes + field_bytes > MAX_HEADER_BYTES {
                        losses.push(loss_of(&name, "an archive keeps about 240 KiB of them for one file"));
                        continue;
                    }
                    header_bytes += field_bytes;
                    kept.0.insert(name, value);
                }
                // It was removed a moment ago.
                Ok(None) => {}
                Err(error) => losses.push(loss_of(&name, error)),
            }
        }
        (kept, losses)
    }

    /// The header's name and its value.
    pub(super) fn to_header(&self) -> (&'static str, String) {
        if self.0.is_empty() {
            return (HEADER, NONE.to_owned());
        }
        let fields: Vec<String> = self.0.iter().map(|(name, value)| field(name, value)).collect();
        let text = fields.join(" ");
        let name = if text.len() <= MAX_SERVED_BYTES { HEADER } else { LONG_HEADER };
        (name, text)
    }

    pub(super) fn parse(header: &str) -> Option<Self> {
        if header == NONE {
            return Some(Self::default());
        }
        if header.len() > MAX_HEADER_BYTES {
            return None;
        }
        header.split(' ').map(parse_field).collect::<Option<_>>().map(Self)
    }

    /// Sets the extended attributes, and returns a loss for each that the system refuses.
    pub(super) fn apply(&self, inode: Inode<'_>) -> Vec<Loss> {
        let mut losses = Vec::new();
        for name in ACL_NAMES.map(OsStr::new) {
            // A new file inherits the default ACL of its folder, which would let users in that the original kept out.
            if !self.0.contains_key(name)
                && matches!(inode.get(name), Ok(Some(_)))
                && let Err(error) = inode.remove(name)
            {
                losses.push(Loss::new("the permissions", format!("an inherited ACL stays: {error}")));
            }
        }
        // An ACL sets the mode too, and so may take away the right to set the others.
        let (acls, others): (Vec<_>, Vec<_>) = self.0.iter().partition(|(name, _)| is_acl(name));
        for (name, value) in others.into_iter().chain(acls) {
            if let Err(error) = inode.set(name, value) {
                losses.push(loss_of(name, refusal(&error)));
            }
        }
        losses
    }
}

impl Inode<'_> {
    fn names(self) -> io::Result<Vec<OsString>> {
        let names = match self {
            Self::Open(file) => file.list_xattr()?,
            Self::At(path) => xattr::list(path)?,
        };
        Ok(names.collect())
    }

    fn get(self, name: &OsStr) -> io::Result<Option<Vec<u8>>> {
        match self {
            Self::Open(file) => file.get_xattr(name),
            Self::At(path) => xattr::get(path, name),
        }
    }

    fn set(self, name: &OsStr, value: &[u8]) -> io::Result<()> {
        match self {
            Self::Open(file) => file.set_xattr(name, value),
            Self::At(path) => xattr::set(path, name, value),
        }
    }

    fn remove(self, name: &OsStr) -> io::Result<()> {
        match self {
            Self::Open(file) => file.remove_xattr(name),
            Self::At(path) => xattr::remove(path, name),
        }
    }
}

fn field(name: &OsStr, value: &[u8]) -> String {
    format!("{}:{}", BASE64_STANDARD.encode(name.as_bytes()), BASE64_STANDARD.encode(value))
}

fn parse_field(field: &str) -> Option<(OsString, Vec<u8>)> {
    let (name, value) = field.split_once(':')?;
    let name = BASE64_STANDARD.decode(name).ok()?;
    let value = BASE64_STANDARD.decode(value).ok()?;
    let is_name = (1..=MAX_NAME_BYTES).contains(&name.len()) && !name.contains(&0);
    is_name.then(|| (OsString::from_vec(name), value))
}

fn is_acl(name: &OsStr) -> bool {
    ACL_NAMES.iter().any(|acl| name == *acl)
}

fn is_unsupported(error: &io::Error) -> bool {
    error.kind() == io::ErrorKind::Unsupported || error.raw_os_error() == Some(Errno::ENOTSUP as i32)
}

/// Says why an attribute cannot be set, and what would help.
fn refusal(error: &io::Error) -> String {
    if is_unsupported(error) {
        "the file system has no such attributes; restore to another one".to_owned()
    } else if error.kind() == io::ErrorKind::PermissionDenied {
        "this user may not set it; restore as root".to_owned()
    } else {
        format!("the file system refuses it: {error}")
    }
}

fn loss_of(name: &OsStr, why: impl std::fmt::Display) -> Loss {
    Loss::new(format!("the extended attribute {name:?}"), why)
}

#[cfg(test)]
mod tests;
