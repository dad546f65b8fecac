//! How the image of a service is made on the tenant's machine.

use std::collections::BTreeMap;
use std::path::PathBuf;

use crate::secret::Secret;

/// The image of a service until it is built. It has the form of an uploaded one, so that a quote asks no registry
/// and counts only providers that take uploads.
pub const UNBUILT_IMAGE: &str =
    "uploaded.invalid/image@sha256:0000000000000000000000000000000000000000000000000000000000000000";

/// An image that has to be made before its service can be ordered. Paths are relative to the manifest's folder.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Build {
    /// The name of the service.
    pub service: String,
    /// What the image is made from.
    pub base: BuildBase,
    /// What a Compose file says and only an image can carry. Each is applied on top of those before it.
    pub additions: Vec<Addition>,
    /// The copies that stand in for bind mounts, by their paths in the image.
    pub bind_mounts: BTreeMap<String, BindMount>,
    /// The user of the service, if the file names another one than the image does.
    pub user: Option<String>,
}

impl Build {
    /// What a Dockerfile makes, for no service in particular.
    #[must_use]
    pub fn of(dockerfile: Dockerfile) -> Self {
        Self {
            service: String::new(),
            base: BuildBase::Dockerfile(dockerfile),
            additions: Vec::new(),
            bind_mounts: BTreeMap::new(),
            user: None,
        }
    }
}

/// How a copy in the image behaves like a bind mount.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct BindMount {
    /// Whether the image's own files in the folder are left out.
    pub hides_image_files: bool,
    /// Whether the service's user can write there.
    pub is_writable: bool,
}

/// What an image is made from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum BuildBase {
    /// A Dockerfile, which the key `build` names.
    Dockerfile(Dockerfile),
    /// An image of a registry or of the tenant's machine.
    Image(String),
}

/// The arguments of `docker build`.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Dockerfile {
    /// The folder whose files the build can use.
    pub context: PathBuf,
    /// Path of the Dockerfile.
    pub path: PathBuf,
    /// The stage to build, if not the last one.
    pub target: Option<String>,
    /// The values of the Dockerfile's `ARG`s, by name.
    pub args: BTreeMap<String, Secret>,
}

impl Dockerfile {
    /// What `docker build FOLDER` builds.
    #[must_use]
    pub fn in_folder(folder: impl Into<PathBuf>) -> Self {
        let context = folder.into();
        Self { path: context.join("Dockerfile"), context, target: None, args: BTreeMap::new() }
    }
}

/// A change of an image.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Addition {
    /// A file, or the content of a folder without what its `.dockerignore` names.
    Copy {
        /// The file or folder on the tenant's machine.
        source: PathBuf,
        /// Its absolute path in the image.
        target: String,
    },
    /// A line of a Dockerfile that needs no files, such as `WORKDIR /app`.
    Instruction(String),
}
