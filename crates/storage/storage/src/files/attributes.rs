//! The kind, mode, owner and time of a file. An archive (an upload with `--archive`) keeps them in a header of the
//! file's object.

use std::fs::Metadata;
use std::io;
use std::os::fd::AsFd;
use std::os::unix::fs::MetadataExt as _;

use iono_vault::Object;
use nix::fcntl::AtFlags;
use nix::sys::stat::{Mode, SFlag, UtimensatFlags, fchmod, fstat, futimens, mode_t, utimensat};
use nix::sys::time::TimeSpec;
use nix::unistd::{fchown, fchownat};

/// The header with a file's attributes. S3 clients see it as a user's metadata, and keep it when they copy the object.
pub(super) const HEADER: &str = "x-amz-meta-iono-attributes";

const KIND_BITS: u32 = 0o170_000;
const LINK_KIND: u32 = 0o120_000;
/// A program with one of these bits runs with the rights of its owner or its group.
const SET_ID_BITS: u32 = 0o6_000;
const NANOSECONDS_PER_SECOND: u32 = 1_000_000_000;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Attributes {
    /// The kind and the permissions, as in stat(2).
    pub(super) mode: u32,
    user_id: u32,
    group_id: u32,
    pub(super) modified_seconds: i64,
    modified_nanoseconds: u32,
}

impl Attributes {
    pub(super) fn of_file(metadata: &Metadata) -> Self {
        Self {
            mode: metadata.mode(),
            user_id: metadata.uid(),
            group_id: metadata.gid(),
            modified_seconds: metadata.mtime(),
            modified_nanoseconds: metadata.mtime_nsec() as u32,
        }
    }

    /// Reads an object's attributes, or returns `None` if the object was not stored as an archive.
    pub(super) fn of_object(object: &Object) -> Option<Self> {
        Self::parse(object.headers.get(HEADER)?)
    }

    pub(super) fn to_header(self) -> String {
        let Self { mode, user_id, group_id, modified_seconds, modified_nanoseconds } = self;
        format!("{mode:o} {user_id} {group_id} {modified_seconds} {modified_nanoseconds}")
    }

    fn parse(header: &str) -> Option<Self> {
        // A later release may add fields.
        let mut fields = header.split(' ');
        Some(Self {
            mode: u32::from_str_radix(fields.next()?, 8).ok()?,
            user_id: fields.next()?.parse().ok()?,
            group_id: fields.next()?.parse().ok()?,
            modified_seconds: fields.next()?.parse().ok()?,
            modified_nanoseconds: fields
                .next()?
                .parse()
                .ok()
                .filter(|part| *part < NANOSECONDS_PER_SECOND)?,
        })
    }

    pub(super) fn is_link(self) -> bool {
        self.mode & KIND_BITS == LINK_KIND
    }

    /// Gives an open file or folder its owner and group, and returns whether it could. Only root can give a file away.
    pub(super) fn set_owner(self, file: impl AsFd) -> bool {
        fchown(file, Some(self.user_id.into()), Some(self.group_id.into())).is_ok()
    }

    pub(super) fn set_mode_and_time(self, file: impl AsFd, has_owner: bool) -> io::Result<()> {
        let kind = SFlag::from_bits_truncate(fstat(&file)?.st_mode);
        let is_folder = kind == SFlag::S_IFDIR;
        fchmod(&file, system_mode(self.permissions(has_owner || is_folder)))?;
        Ok(futimens(&file, &TimeSpec::UTIME_OMIT, &self.modified())?)
    }

    /// Gives a symbolic link its owner and group. Its target stays as it is.
    pub(super) fn set_owner_of_link(self, folder: impl AsFd, name: &str) -> bool {
        let user = Some(self.user_id.into());
        let group = Some(self.group_id.into());
        fchownat(folder, name, user, group, AtFlags::AT_SYMLINK_NOFOLLOW).is_ok()
    }

    /// Gives a symbolic link its time. It has no mode of its own, and its target stays as it is.
    pub(super) fn set_time_of_link(self, folder: impl AsFd, name: &str) -> io::Result<()> {
        Ok(utimensat(folder, name, &TimeSpec::UTIME_OMIT, &self.modified(), UtimensatFlags::NoFollowSymlink)?)
    }

    fn modified(self) -> TimeSpec {
        TimeSpec::new(self.modified_seconds, self.modified_nanoseconds.into())
    }

    /// The permissions that a restored file gets. Another user's program must not come to run with the rights of the
    /// user who restores it.
    fn permissions(self, may_set_ids: bool) -> u32 {
        let permissions = self.mode & !KIND_BITS;
        if may_set_ids { permissions } else { permissions & !SET_ID_BITS }
    }
}

/// Permissions as system calls take them: in 32 bits on Linux, and in 16 on macOS. They need only twelve.
pub(super) fn system_mode(permissions: u32) -> Mode {
    Mode::from_bits_truncate(permissions as mode_t)
}

#[cfg(test)]
mod tests;
