//! The reader's machine: an empty folder, a home for `iono`, and the programs on the `PATH`.

use std::ffi::{OsStr, OsString};
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context as _, Result};
use tempfile::TempDir;

use crate::paths;

/// How the manual writes the reader's folder.
const FOLDER_IN_MANUAL: &str = "/home/you";
/// Where `iono` has its home in a user's folder.
const DEFAULT_HOME: &str = ".config/iono";

/// The programs for which a test may give a script. Everything else is the real program, so that a test meets what a
/// reader would.
#[derive(Debug, Clone, Copy)]
pub enum StandIn {
    /// `editor`: a person changes a file.
    Editor,
    /// `sudoedit`: a person changes a file of the system.
    Sudoedit,
    /// `sudo`, since a test must not change the system that it runs on.
    Sudo,
    /// `systemctl`, for the same reason.
    Systemctl,
}

impl StandIn {
    fn name(self) -> &'static str {
        match self {
            Self::Editor => "editor",
            Self::Sudoedit => "sudoedit",
            Self::Sudo => "sudo",
            Self::Systemctl => "systemctl",
        }
    }
}

pub(super) struct Workplace {
    folder: TempDir,
    /// Programs that the test has added. They are not in the reader's folder, where `ls` would show them.
    programs: TempDir,
    home: PathBuf,
    variables: Vec<(String, OsString)>,
}

impl Workplace {
    pub(super) fn new() -> Result<Self> {
        let folder = tempfile::tempdir()?;
        let home = folder.path().join(DEFAULT_HOME);
        Ok(Self { folder, programs: tempfile::tempdir()?, home, variables: Vec::new() })
    }

    pub(super) fn folder(&self) -> &Path {
        self.folder.path()
    }

    pub(super) fn home(&self) -> &Path {
        &self.home
    }

    pub(super) fn use_home(&mut self, home: &Path) {
        home.clone_into(&mut self.home);
    }

    pub(super) fn set_variable(&mut self, name: &str, value: &OsStr) {
        self.variables.push((name.to_owned(), value.to_owned()));
    }

    pub(super) fn add_program(&self, name: &str, path: &Path) -> Result<()> {
        symlink(path, self.programs.path().join(name)).with_context(|| format!("cannot add `{name}`"))
    }

    pub(super) fn add_stand_in(&self, program: StandIn, script: &str) -> Result<()> {
        let path = self.programs.path().join(program.name());
        std::fs::write(&path, format!("#!/usr/bin/env bash\nset -euo pipefail\n{script}\n"))?;
        Ok(std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o755))?)
    }

    /// A bash on this machine. It has none of the settings that the developer may have made for their own `iono`.
    pub(super) fn bash(&self) -> Result<Command> {
        let mut bash = Command::new("bash");
        for (name, _) in std::env::vars_os() {
            if name.to_string_lossy().starts_with("IONO_") {
                bash.env_remove(name);
            }
        }
        bash.current_dir(self.folder());
        bash.env("PATH", self.search_path()?);
        bash.env("IONO_HOME", &self.home);
        // All that a page talks to runs on this machine.
        bash.env("no_proxy", "127.0.0.1,localhost");
        bash.envs(self.variables.iter().cloned());
        Ok(bash)
    }

    fn search_path(&self) -> Result<OsString> {
        let mut folders = vec![self.programs.path().to_owned(), paths::binaries_dir()?];
        for tool in ["anvil", "cast", "forge"] {
            folders.extend(paths::foundry(tool)?.parent().map(Path::to_owned));
        }
        folders.extend(std::env::split_paths(&std::env::var_os("PATH").unwrap_or_default()));
        Ok(std::env::join_paths(folders)?)
    }

    /// The text with the paths of this machine written as the manual writes them.
    pub(super) fn as_in_manual(&self, text: &str) -> String {
        let home_in_manual = format!("{FOLDER_IN_MANUAL}/{DEFAULT_HOME}");
        let text = text.replace(&*self.home.to_string_lossy(), &home_in_manual);
        text.replace(&*self.folder().to_string_lossy(), FOLDER_IN_MANUAL)
    }
}
