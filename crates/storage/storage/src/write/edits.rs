//! The methods of a write that change single versions.

use iono_vault::ObjectName;

use super::Write;
use crate::versions::{Action, Edit, Expected, VersionId};

/// These are made after the write's other changes, and each has an [`Effect`](crate::Effect).
impl Write {
    /// Removes a version or a marker for good. If that was the latest, the one before it takes its place. Without an
    /// id it removes the current object, which a bucket with versions keeps behind a marker.
    pub fn remove(&mut self, name: ObjectName, version: Option<VersionId>, expected: Option<Expected>) {
        self.edits.push(Edit { name, version, action: Action::Remove(expected) });
    }

    /// Sets or removes a header of a version, or of the current object. That makes no new version.
    pub fn set_header(
        &mut self,
        name: ObjectName,
        version: Option<VersionId>,
        header: &str,
        value: Option<String>,
    ) {
        self.edits.push(Edit {
            name,
            version,
            action: Action::SetHeader { header: header.to_owned(), value },
        });
    }
}
