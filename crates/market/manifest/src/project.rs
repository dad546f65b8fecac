//! A file of any kind that can be deployed, and what it may read of the tenant's machine.

use std::path::Path;

use serde::Serialize;

use crate::build::Build;
use crate::deployment::Deployment;

/// A checked file, with what has to happen before it is ordered.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Project {
    /// The deployment that the file asks for. A file of another kind than [`FileKind::Manifest`] is translated to ICL,
    /// this network's own format.
    pub deployment: Deployment,
    /// The images to make. Their services have [`crate::UNBUILT_IMAGE`].
    pub builds: Vec<Build>,
    /// The only processor architecture that the file accepts, if it names one.
    pub architecture: Option<&'static str>,
}

/// The kinds of files that can be deployed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum FileKind {
    /// ICL or Akash's SDL.
    Manifest,
    /// A file of the Compose specification.
    Compose,
    /// The manifest of a lease, as `iono manifest get` prints it.
    Canonical,
}

/// What a Compose file can refer to. Paths are as the file writes them, so mostly relative to its folder.
pub trait Surroundings {
    /// The content of a file. It may be cut off after more than [`crate::MAX_FILE_BYTES`].
    ///
    /// # Errors
    /// `NotFound` if nothing is there, and `IsADirectory` for a folder.
    fn read(&self, path: &Path) -> std::io::Result<Vec<u8>>;

    /// A variable of the tenant's environment.
    fn variable(&self, name: &str) -> Option<String>;
}
