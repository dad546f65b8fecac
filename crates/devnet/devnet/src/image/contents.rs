//! Which of this machine's files go into the image.

use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use alloy::primitives::{hex, keccak256};
use iono_error::{ErrorContext as _, ErrorKind, Result};

use crate::hello_server;
use crate::programs::{self, Missing};

#[cfg(test)]
mod tests;

/// What the scripts of jobs and `iono cp` need in a container.
const REQUIRED_TOOLS: &str = "sh cat head ls mkdir mkfifo rm sleep tail tar tee wc";
/// Tools that are added to the image if the machine has them.
const OPTIONAL_TOOLS: &str = "awk base64 basename bash chmod cmp cp cut date dd df diff dirname du echo env expr false find \
    grep gzip hostname id kill ln md5sum mktemp mv nproc od paste printf pwd readlink rmdir sed seq setsid sha256sum shuf sort \
    stat sync test timeout touch tr true uname uniq xargs yes";
/// Folders that are searched before the `PATH`, on which a user may have wrappers that work on this machine only.
const SYSTEM_FOLDERS: [&str; 2] = ["/usr/bin", "/bin"];

#[derive(Debug)]
pub(super) struct Contents {
    /// The file on this machine for each name in the image's `/bin`.
    pub(super) programs: BTreeMap<&'static str, PathBuf>,
    /// The shared libraries of the programs, which have the same paths in the image.
    pub(super) libraries: BTreeSet<PathBuf>,
}

impl Contents {
    pub(super) async fn of_this_machine() -> Result<Self> {
        let tools = REQUIRED_TOOLS.split_whitespace().chain(OPTIONAL_TOOLS.split_whitespace());
        let mut programs: BTreeMap<_, _> = tools.filter_map(|name| Some((name, find_tool(name)?))).collect();
        // This path stays readable when an upgrade replaces the program's file.
        let running_program = format!("/proc/{}/exe", std::process::id());
        programs.insert(hello_server::NAME, running_program.into());

        let mut ldd = programs::command("ldd")?;
        ldd.args(programs.values());
        // It fails if one of the programs is static or a script, and lists the libraries of the others all the same.
        let listed = ldd.output().await.or_fail(ErrorKind::Setup, "cannot run `ldd`")?;
        let libraries = libraries_in(&String::from_utf8_lossy(&listed.stdout));
        Ok(Self { programs, libraries })
    }

    /// A fingerprint of the image's files, which changes when one is added, removed or replaced.
    pub(super) fn fingerprint(&self) -> String {
        let programs = self.programs.iter().map(|(name, file)| describe(Path::new(name), file));
        let libraries = self.libraries.iter().map(|file| describe(file, file));
        let description: String = programs.chain(libraries).collect();
        hex::encode(keccak256(description))
    }
}

fn describe(name: &Path, file: &Path) -> String {
    let size_and_time = file.metadata().map(|file| (file.len(), file.mtime())).ok();
    format!("{} {size_and_time:?}\n", name.display())
}

fn find_tool(name: &str) -> Option<PathBuf> {
    programs::find_in(SYSTEM_FOLDERS.map(PathBuf::from), name).or_else(|| programs::find(name))
}

pub(crate) fn missing_tools() -> Vec<Missing> {
    let mut names: Vec<&str> =
        REQUIRED_TOOLS.split_whitespace().filter(|name| find_tool(name).is_none()).collect();
    if programs::find("ldd").is_none() {
        names.push("ldd");
    }
    let missing = |name| Missing {
        what: format!("`{name}`, for the devnet's image"),
        remedy: "install it with the system's package manager".to_owned(),
    };
    names.into_iter().map(missing).collect()
}

/// Reads the output of `ldd`. The line of a library ends with its path and its address; other lines have no address.
fn libraries_in(listed: &str) -> BTreeSet<PathBuf> {
    let library_in = |line: &str| {
        let (names, _address) = line.rsplit_once(" (0x")?;
        let path = names.rsplit("=>").next()?.trim();
        path.starts_with('/').then(|| PathBuf::from(path))
    };
    listed.lines().filter_map(library_in).collect()
}
