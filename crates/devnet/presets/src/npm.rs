//! Installs packages from npm in the cache, on first need. They are too large to be shipped, or have another licence.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Stdio;

use alloy::primitives::{hex, keccak256};
use anyhow::{Context as _, Result, ensure};
use serde::Deserialize;
use tokio::process::Command;

/// The file that is written last, so that an interrupted installation is repeated.
const INSTALLED_MARK: &str = "installed";
/// The bytes of the files' hash that are in the folder's name.
const HASH_BYTES: usize = 6;

/// The cache folder, outside any clone: `$IONO_CACHE` or `~/.cache/ionosphere`.
///
/// # Errors
/// When neither that nor a home folder is known.
pub fn cache_dir() -> Result<PathBuf> {
    if let Some(dir) = std::env::var_os("IONO_CACHE") {
        return Ok(dir.into());
    }
    let home = std::env::var_os("HOME").context("neither IONO_CACHE nor HOME is set")?;
    Ok(PathBuf::from(home).join(".cache/ionosphere"))
}

/// A project of npm that is built into this program. Its lock file pins each package by its hash.
#[derive(Debug, Clone, Copy)]
pub struct Project {
    /// The beginning of its folder's name.
    pub name: &'static str,
    /// The names and contents of its files, among them `package.json` and `package-lock.json`.
    pub files: &'static [(&'static str, &'static str)],
}

/// A project whose packages are installed.
#[derive(Debug, Clone)]
pub struct Installed {
    folder: PathBuf,
}

impl Project {
    /// Whether [`Project::install`] has nothing to download.
    #[must_use]
    pub fn is_installed(&self) -> bool {
        self.folder().is_ok_and(|folder| folder.join(INSTALLED_MARK).exists())
    }

    /// Installs its packages, unless they are there. Other processes that need them wait meanwhile.
    ///
    /// # Errors
    /// When npm is missing or fails, or the cache cannot be written.
    pub async fn install(&self) -> Result<Installed> {
        let folder = self.folder()?;
        let _turn = lock(folder.clone()).await.with_context(|| format!("cannot use {}", folder.display()))?;
        if !self.is_installed() {
            for (name, content) in self.files {
                write(&folder.join(name), content)?;
            }
            run_npm(&folder).await?;
            write(&folder.join(INSTALLED_MARK), "")?;
        }
        Ok(Installed { folder })
    }

    /// The project's folder in the cache. Its name has a hash of the project's files, since programs of different
    /// releases, with different files, may share the cache.
    fn folder(&self) -> Result<PathBuf> {
        let contents: String = self.files.iter().map(|(_, content)| *content).collect();
        let hash = hex::encode(&keccak256(contents)[..HASH_BYTES]);
        Ok(cache_dir()?.join("npm").join(format!("{}-{hash}", self.name)))
    }
}

impl Installed {
    /// The path of one of the project's own files.
    #[must_use]
    pub fn file(&self, name: &str) -> PathBuf {
        self.folder.join(name)
    }

    /// The creation code in an artifact of Hardhat. Its path begins with the package's name.
    ///
    /// # Errors
    /// When the file is missing or damaged.
    pub fn creation_code(&self, artifact: &str) -> Result<Vec<u8>> {
        #[derive(Deserialize)]
        struct Artifact {
            bytecode: alloy::primitives::Bytes,
        }

        let path = self.folder.join("node_modules").join(artifact);
        let read = || anyhow::Ok(serde_json::from_slice::<Artifact>(&fs::read(&path)?)?);
        let artifact = read().with_context(|| {
            format!("cannot read {}; delete {} to install it anew", path.display(), self.folder.display())
        })?;
        Ok(artifact.bytecode.into())
    }
}

/// Makes a folder, and locks it until the result is dropped.
async fn lock(folder: PathBuf) -> Result<File> {
    let locked = tokio::task::spawn_blocking(move || {
        fs::create_dir_all(&folder)?;
        let folder = File::open(folder)?;
        folder.lock()?;
        Ok(folder)
    });
    locked.await?
}

fn write(path: &Path, content: &str) -> Result<()> {
    fs::write(path, content).with_context(|| format!("cannot write {}", path.display()))
}

async fn run_npm(folder: &Path) -> Result<()> {
    let mut npm = Command::new("npm");
    // No package needs its installation script, so none of their code runs here.
    npm.args(["ci", "--ignore-scripts", "--no-audit", "--no-fund", "--loglevel=error"]);
    npm.current_dir(folder).stdin(Stdio::null()).kill_on_drop(true);
    let output = npm.output().await.context("cannot run `npm`, which comes with Node.js")?;
    let reason = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "`npm ci` failed in {}: {}", folder.display(), reason.trim());
    Ok(())
}
