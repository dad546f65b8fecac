//! The owner's consent to trimming, by which holders delete the commits before a snapshot. A snapshot is a run of
//! commits that state the whole vault again. Programs of release 0.3.0 read a journal only from its first commit, so a
//! vault that they have begun keeps all commits until its owner consents.

use iono_vault::{Change, Object, ObjectName};

/// The name of the empty object that stands for the consent.
pub(crate) fn name() -> ObjectName {
    ObjectName::internal("may-trim")
}

pub(crate) fn change() -> Change {
    Change::Put(name(), Object::empty(0))
}
