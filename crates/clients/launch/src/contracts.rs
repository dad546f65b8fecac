//! Chooses the contracts of a deployment: those that are built into this program, or those of a checkout.

#[cfg(test)]
mod tests;

use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use iono_error::{Error, ErrorContext as _, ErrorKind, Result};

use crate::artifacts::{Artifact, contracts_of};
use crate::built_in::BuiltIn;
use crate::forge::{Project, SCRIPT, find_program};
use crate::replay;

/// A file that only this repository has. Other projects of Foundry have a script with the same path.
const LANDMARK: &str = "crates/clients/launch/Cargo.toml";

/// The script and the contracts that it deploys.
pub struct Contracts {
    location: Location,
    /// The program `forge`.
    forge: PathBuf,
}

enum Location {
    BuiltIn(Box<BuiltIn>),
    /// A copy of the repository, in which forge compiles.
    Checkout {
        root: PathBuf,
        reason: String,
    },
}

impl Contracts {
    /// The contracts of the named checkout. Without one they are the built-in ones, unless the current folder is in a
    /// checkout of the user's whose contracts differ: whoever has changed them there means to deploy the change.
    pub fn find(named: Option<&Path>) -> Result<Self> {
        match named {
            Some(folder) => Self::in_checkout(folder),
            None => {
                let here = std::env::current_dir().unwrap_or_default();
                Self::seen_from(&here, nix::unistd::geteuid().as_raw())
            }
        }
    }

    /// The contracts that are built into this program.
    pub fn built_in() -> Result<Self> {
        Ok(Self { location: Location::BuiltIn(Box::new(BuiltIn::unpack()?)), forge: find_program(None) })
    }

    fn in_checkout(folder: &Path) -> Result<Self> {
        let root = std::path::absolute(folder).or_fail(ErrorKind::Setup, "cannot find the repository")?;
        if !root.join(SCRIPT).is_file() {
            let message = format!("{} is not the repository: {SCRIPT} is missing", root.display());
            return Err(Error::new(ErrorKind::Setup, message)
                .hint("without --repository, iono uses the contracts that are built into it"));
        }
        let forge = find_program(Some(&root));
        let reason = format!("using the contracts in {}", root.display());
        Ok(Self { location: Location::Checkout { root, reason }, forge })
    }

    fn seen_from(folder: &Path, user: u32) -> Result<Self> {
        let built_in = BuiltIn::unpack()?;
        let checkout = folder.ancestors().find(|folder| is_checkout_of(folder, user));
        let forge = find_program(checkout);
        if let Some(root) = checkout
            && let Some(changed) = built_in.first_changed_source(root)
        {
            let reason = format!(
                "using the contracts in {}, since {changed} differs there; outside that folder iono uses its built-in ones",
                root.display()
            );
            return Ok(Self { location: Location::Checkout { root: root.to_owned(), reason }, forge });
        }
        Ok(Self { location: Location::BuiltIn(Box::new(built_in)), forge })
    }

    /// Which checkout has to be compiled, and why; `None` for the built-in contracts.
    #[must_use]
    pub fn reason_to_compile(&self) -> Option<&str> {
        match &self.location {
            Location::BuiltIn(_) => None,
            Location::Checkout { reason, .. } => Some(reason),
        }
    }

    /// A project in which forge can run the script.
    pub(crate) async fn project(&self) -> Result<Project> {
        match &self.location {
            Location::BuiltIn(built_in) => replay::project(&built_in.code, &self.forge).await,
            Location::Checkout { root, .. } if root.join("node_modules").is_dir() => {
                Ok(Project::checkout(root, &self.forge))
            }
            Location::Checkout { root, .. } => {
                let message = format!("cannot compile the contracts: {} has no node_modules", root.display());
                Err(Error::new(ErrorKind::Setup, message).hint("run `npm ci` there"))
            }
        }
    }

    /// The compiled contracts that the script can deploy under a name. In a checkout the script must have run before.
    pub(crate) fn artifacts(&self, name: &str) -> Result<Vec<Artifact>> {
        let read = |contract| match &self.location {
            Location::BuiltIn(built_in) => built_in.artifact(contract),
            Location::Checkout { root, .. } => {
                let out = std::env::var_os("FOUNDRY_OUT").unwrap_or_else(|| "target/deploy/out".into());
                Artifact::read(&root.join(out), contract)
            }
        };
        contracts_of(name).into_iter().map(read).collect()
    }

    /// The text of a source, by its path in the repository.
    pub(crate) fn source(&self, path: &str) -> Result<String> {
        match &self.location {
            Location::BuiltIn(built_in) => built_in.source(path),
            Location::Checkout { root, .. } => {
                iono_private_files::read_text(&root.join(path), ErrorKind::Setup)
            }
        }
    }
}

/// A checkout brings its own forge, and decides what the deployer signs. So one that is found without being named has to
/// belong to the user: anybody could put one into a shared folder such as /tmp.
fn is_checkout_of(folder: &Path, user: u32) -> bool {
    let is_owned = |path: &Path| path.symlink_metadata().is_ok_and(|metadata| metadata.uid() == user);
    is_owned(folder) && is_owned(&folder.join(SCRIPT)) && is_owned(&folder.join(LANDMARK))
}
