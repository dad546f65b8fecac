//! The part of a commit that only the vault can read.

use serde::{Deserialize, Serialize};

use crate::object::{Object, ObjectName};

/// What a commit does to names.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Change {
    /// Adds or replaces an object.
    Put(ObjectName, Object),
    /// Removes one, if it is there.
    Delete(ObjectName),
}
