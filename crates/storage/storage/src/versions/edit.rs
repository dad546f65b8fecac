//! Changes of single versions. An edit names its version by the id, and the record is looked up only when the commit is
//! made. Until then another write could replace the object, which moves its record to a hidden name.

use std::collections::BTreeMap;

use iono_vault::ObjectName;

use super::{Version, VersionId};

pub(crate) struct Edit {
    pub(crate) name: ObjectName,
    /// The id of the version, or `None` for the current object.
    pub(crate) version: Option<VersionId>,
    pub(crate) action: Action,
}

pub(crate) enum Action {
    Remove(Option<Expected>),
    SetHeader { header: String, value: Option<String> },
}

/// What a version has to be like, or its removal is left out. The default asks only that it is there.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Expected {
    /// The version's ETag, without quotes.
    pub etag: Option<String>,
    /// The version's size in bytes.
    pub size: Option<u64>,
    /// The time of the version's upload, in Unix seconds.
    pub modified: Option<u64>,
    /// Whether the version is the latest version of its name.
    pub is_latest: Option<bool>,
    /// All the version's headers, with its tags.
    pub headers: Option<BTreeMap<String, String>>,
}

impl Expected {
    /// Asks that a version has been neither replaced, restored nor tagged since it was read.
    #[must_use]
    pub fn unchanged(version: &Version) -> Self {
        Self {
            etag: Some(version.object.etag.clone()),
            size: None,
            modified: Some(version.object.modified),
            is_latest: Some(version.is_latest),
            headers: Some(version.object.headers.clone()),
        }
    }

    pub(super) fn is_met_by(&self, version: &Version) -> bool {
        self.etag.as_ref().is_none_or(|etag| *etag == version.object.etag)
            && self.size.is_none_or(|size| size == version.object.size())
            && self.modified.is_none_or(|modified| modified == version.object.modified)
            && self.is_latest.is_none_or(|is_latest| is_latest == version.is_latest)
            && self.headers.as_ref().is_none_or(|headers| *headers == version.object.headers)
    }
}

/// What a write has done to one name in a bucket.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Effect {
    /// The write has added, changed or removed this version.
    Version(VersionId),
    /// The write has added or removed this delete marker.
    Marker(VersionId),
    /// The write did nothing, since there is no such version.
    Missing,
    /// The write did nothing, since the version is not as [`Expected`].
    Unexpected,
}

impl Effect {
    pub(super) fn on(version: &Version) -> Self {
        if version.is_marker() { Self::Marker(version.id()) } else { Self::Version(version.id()) }
    }
}
