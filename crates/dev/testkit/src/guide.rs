//! Runs the commands in pages of the manual: all blocks that are marked `sh run`, in order, in an empty folder
//! with a link to the repository's examples.

use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::{Context as _, Result, ensure};
use tempfile::TempDir;

use crate::repo_root;

/// The RPC endpoint in the pages' commands.
pub const RPC: &str = "http://127.0.0.1:8545";
/// The address book in the pages' commands.
pub const BOOK: &str = "target/devnet.json";

/// The blocks between "```LANGUAGE run" and "```".
fn blocks(text: &str, language: &str) -> Vec<String> {
    let (mut found, start) = (Vec::new(), format!("```{language} run"));
    let mut lines = text.lines();
    while let Some(line) = lines.next() {
        if line.trim() == start {
            found.push(lines.by_ref().take_while(|line| line.trim() != "```").collect::<Vec<_>>().join("\n"));
        }
    }
    found
}

/// A page of the manual, with a folder for its commands and the programs that they call.
pub struct Guide {
    page: String,
    text: String,
    /// The blocks of commands in the page.
    pub blocks: Vec<String>,
    folder: TempDir,
    replaced: Vec<(String, String)>,
}

impl Guide {
    /// Opens a page such as `docs/guides/tenant.md`. `replaced` has pairs of a text in the commands and its replacement.
    ///
    /// # Errors
    /// When the page does not exist or has no commands to run.
    pub fn open(page: &str, replaced: &[(&str, &str)]) -> Result<Self> {
        let root = repo_root()?;
        let text = std::fs::read_to_string(root.join(page)).with_context(|| format!("cannot read {page}"))?;
        let blocks = blocks(&text, "sh");
        ensure!(!blocks.is_empty(), "{page} has no block marked `sh run`");
        let folder = tempfile::tempdir()?;
        symlink(root.join("examples"), folder.path().join("examples"))?;
        std::fs::create_dir(folder.path().join("bin"))?;
        let replaced = replaced.iter().map(|(old, new)| ((*old).to_owned(), (*new).to_owned())).collect();
        Ok(Self { page: page.to_owned(), text, blocks, folder, replaced })
    }

    /// The blocks marked `LANGUAGE run` in the section with this heading of the second level, as one text.
    ///
    /// # Errors
    /// When there are none.
    pub fn section(&self, heading: &str, language: &str) -> Result<String> {
        let section = self.text.split("\n## ").find(|section| section.lines().next() == Some(heading));
        let blocks = blocks(section.unwrap_or_default(), language);
        ensure!(!blocks.is_empty(), "{} has no block marked `{language} run` under `{heading}`", self.page);
        Ok(blocks.join("\n"))
    }

    /// The working directory of the commands.
    #[must_use]
    pub fn folder(&self) -> &Path {
        self.folder.path()
    }

    /// Adds a program to the commands' `PATH` under a name.
    ///
    /// # Errors
    /// When it cannot be written.
    pub fn program(&self, name: &str, path: &Path) -> Result<()> {
        Ok(symlink(path, self.folder().join("bin").join(name))?)
    }

    /// Adds a bash script to the commands' `PATH` under a name.
    ///
    /// # Errors
    /// When it cannot be written.
    pub fn script(&self, name: &str, lines: &str) -> Result<()> {
        let path = self.folder().join("bin").join(name);
        std::fs::write(&path, format!("#!/usr/bin/env bash\nset -euo pipefail\n{lines}\n"))?;
        Ok(std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o755))?)
    }

    /// Runs commands of the page and returns their output on stdout.
    ///
    /// # Errors
    /// With the whole output when a command fails.
    pub fn run(&self, commands: &str) -> Result<String> {
        let mut script = commands.to_owned();
        for (old, new) in &self.replaced {
            script = script.replace(old, new);
        }
        let path = format!("{}:{}", self.folder().join("bin").display(), std::env::var("PATH")?);
        let output = Command::new("bash")
            .args(["-euxo", "pipefail", "-c", &script])
            .current_dir(self.folder())
            .env("PATH", path)
            .env("IONO_HOME", self.folder().join("home"))
            .env_remove("IONO_PASSPHRASE_FILE")
            .stdin(Stdio::null())
            .output()?;
        let (stdout, stderr) =
            (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
        ensure!(output.status.success(), "{}: {}\n{stdout}\n{stderr}", self.page, output.status);
        Ok(stdout.into_owned())
    }
}

/// Runs all commands of a page in one shell, with this `iono` binary, RPC endpoint and address book.
///
/// # Errors
/// With the whole output when a command fails.
pub fn follow(page: &str, iono: &Path, rpc: &str, book: &Path) -> Result<()> {
    let book = book.to_str().context("a path that is not UTF-8")?;
    let guide = Guide::open(page, &[(RPC, rpc), (BOOK, book)])?;
    guide.program("iono", iono)?;
    guide.run(&guide.blocks.join("\n")).map(drop)
}
