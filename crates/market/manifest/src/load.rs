//! Tells the kinds of files apart, and reads each with its parser.

use crate::diagnostic::Diagnostics;
use crate::project::{FileKind, Project, Surroundings};
use crate::yaml::{self, YamlNode};
use crate::{compose, parse, printed};

/// Reads and checks a file of any [`FileKind`].
///
/// # Errors
/// All problems, each with line and column.
pub fn load(text: &str, surroundings: &dyn Surroundings) -> Result<Project, Diagnostics> {
    if let Some(document) = printed::document(text) {
        return printed::read(document).map_err(|found| Diagnostics(vec![found]));
    }
    let root = yaml::read(text).map_err(|found| Diagnostics(vec![found]))?;
    if is_compose(&root) { compose::read(root, surroundings) } else { parse::read(&root) }
}

impl FileKind {
    /// What [`load`] takes a text for, also if it has mistakes.
    #[must_use]
    pub fn of(text: &str) -> Self {
        if printed::document(text).is_some() {
            Self::Canonical
        } else if yaml::read(text).is_ok_and(|root| is_compose(&root)) {
            Self::Compose
        } else {
            Self::Manifest
        }
    }
}

/// Whether a file is a Compose file. Both Compose and Akash's format have the versions 2.0 and 2.1, so the sections
/// decide. A version that begins with 1 means ICL, this network's own format.
fn is_compose(root: &YamlNode) -> bool {
    let has = |key| root.get(key).is_some();
    let version = root.get("version").and_then(YamlNode::as_text);
    let is_icl = version.is_some_and(|version| version.trim_start_matches('v').starts_with('1'));
    (has("services") || has("include")) && !has("profiles") && !has("deployment") && !is_icl
}
