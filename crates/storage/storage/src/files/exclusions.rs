//! The patterns of paths that an upload leaves out.

use std::collections::HashSet;
use std::ffi::{OsStr, OsString};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use ignore::gitignore::{Gitignore, GitignoreBuilder};
use iono_client::{ErrorContext as _, ErrorKind, Result};
use parking_lot::Mutex;

/// Patterns as in a `.gitignore` at the top of the folder.
#[derive(Clone)]
pub(super) struct Exclusions {
    matcher: Gitignore,
    /// The patterns that have decided about a path, here or in a clone.
    used: Arc<Mutex<HashSet<OsString>>>,
}

impl Exclusions {
    pub(super) fn new(patterns: &[String]) -> Result<Self> {
        let mut builder = GitignoreBuilder::new(".");
        for pattern in patterns {
            // A match names the file that its line came from. The pattern as the user wrote it takes that place.
            let origin = Some(PathBuf::from(pattern));
            let added = builder.add_line(origin, &gitignore_line(pattern));
            added.or_fail(ErrorKind::Usage, "a pattern to exclude is not valid")?;
        }
        let matcher = builder.build().or_fail(ErrorKind::Usage, "the patterns to exclude are not valid")?;
        Ok(Self { matcher, used: Arc::default() })
    }

    /// Whether a path below the folder, or a folder above that path, is left out.
    pub(super) fn cover(&self, relative: &Path, is_folder: bool) -> bool {
        let mut folders = relative.ancestors().skip(1).filter(|folder| !folder.as_os_str().is_empty());
        self.exclude(relative, is_folder) || folders.any(|folder| self.exclude(folder, true))
    }

    /// Whether this pattern has decided about any path so far.
    pub(super) fn has_used(&self, pattern: &str) -> bool {
        self.used.lock().contains(OsStr::new(pattern))
    }

    fn exclude(&self, relative: &Path, is_folder: bool) -> bool {
        let decision = self.matcher.matched(relative, is_folder);
        if let Some(pattern) = decision.inner().and_then(|glob| glob.from()) {
            self.used.lock().insert(pattern.into());
        }
        decision.is_ignore()
    }
}

fn gitignore_line(pattern: &str) -> String {
    // Users of tar write a path at the top in this way, which would match nothing.
    if let Some(path) = pattern.strip_prefix("./") {
        return format!("/{path}");
    }
    // In a file of patterns, a line that begins with this sign is a comment.
    if pattern.starts_with('#') { format!("\\{pattern}") } else { pattern.to_owned() }
}
