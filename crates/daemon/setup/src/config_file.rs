//! The configuration file. A setup writes it only while it is missing or is still the template, so no edit is lost.

#[cfg(test)]
mod tests;

use std::fs::{DirBuilder, File, TryLockError};
use std::io::ErrorKind;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use toml::{Table, Value};

use crate::draft::Draft;
use crate::report::print_message;

/// The folder of the files that the templates name.
const SYSTEM_FOLDER: &str = "/etc/ionosphere";
/// The time between two attempts to lock the folder.
const LOCK_RETRY: Duration = Duration::from_millis(200);

/// The daemon that is set up.
#[derive(Debug, Clone, Copy)]
pub struct Program {
    /// The name of the daemon's binary and of its systemd unit.
    pub name: &'static str,
    /// The daemon's commented configuration template.
    pub template: &'static str,
    /// The prefix of the environment variables that override the daemon's settings.
    pub variable_prefix: &'static str,
}

/// A daemon's configuration file, which may not exist yet.
pub(crate) struct ConfigFile {
    program: Program,
    path: PathBuf,
    folder: PathBuf,
    /// The setups of all daemons in a folder share its address book, so they lock the folder and run one at a time.
    _lock: File,
}

impl ConfigFile {
    /// Makes the file's folder if it is missing, and waits until no other setup works in it.
    pub(crate) async fn lock(program: Program, path: &Path) -> Result<Self> {
        let path = std::path::absolute(path)?;
        let folder = path.parent().context("--config has to name a file")?.to_owned();
        let needs_escapes = folder.to_str().is_none_or(|text| text.contains(['"', '\\', '\n']));
        ensure!(!needs_escapes, "a configuration cannot name the folder {folder:?}; choose a plainer name");

        let opened =
            DirBuilder::new().recursive(true).mode(0o700).create(&folder).and_then(|()| File::open(&folder));
        let lock = opened.with_context(|| {
            format!("cannot use {}; run this as root, or name another place with --config", folder.display())
        })?;
        if !try_lock(&lock)? {
            print_message(&format!("waiting for another setup in {}", folder.display()));
            while !try_lock(&lock)? {
                tokio::time::sleep(LOCK_RETRY).await;
            }
        }
        Ok(Self { program, path, folder, _lock: lock })
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    pub(crate) fn folder(&self) -> &Path {
        &self.folder
    }

    /// Whether the systemd unit reads this file.
    pub(crate) fn is_the_services(&self) -> bool {
        self.path == Path::new(SYSTEM_FOLDER).join(format!("{}.toml", self.program.name))
    }

    /// The file's text, if the owner has a configuration of their own. `None` if the file is missing, or is still the
    /// template that an installer or `init` wrote.
    pub(crate) fn owners_text(&self) -> Result<Option<String>> {
        let text = match std::fs::read_to_string(&self.path) {
            Ok(text) => text,
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            Err(error) => return Err(error).with_context(|| format!("cannot read {}", self.path.display())),
        };
        let is_template = text == self.program.template || text == self.template_in_folder();
        Ok((!is_template).then_some(text))
    }

    /// Makes a draft from the template. Outside the system's folder, all that the daemon keeps lies beside the file.
    pub(crate) fn draft(&self) -> Draft {
        let mut draft = Draft::new(&self.template_in_folder());
        if self.folder != Path::new(SYSTEM_FOLDER) {
            draft.suggest("data_dir", format!("{}/{}-data", self.folder.display(), self.program.name));
        }
        draft
    }

    pub(crate) fn write(&self, text: &str) -> Result<()> {
        // Measuring the machine takes seconds, in which an editor may have saved the file.
        let was_edited = self.owners_text()?.is_some();
        ensure!(
            !was_edited,
            "{} was edited meanwhile and stays as it is; run this again",
            self.path.display()
        );
        // The URL of an RPC often has a key in it.
        iono_files::replace(&self.path, iono_files::OWNER_ONLY, text.as_bytes())
            .with_context(|| format!("cannot write {}", self.path.display()))
    }

    fn template_in_folder(&self) -> String {
        self.program.template.replace(SYSTEM_FOLDER, &self.folder.display().to_string())
    }
}

fn try_lock(folder: &File) -> Result<bool> {
    match folder.try_lock() {
        Ok(()) => Ok(true),
        Err(TryLockError::WouldBlock) => Ok(false),
        Err(TryLockError::Error(error)) => Err(error).context("cannot lock the configuration's folder"),
    }
}

/// Whether the text of a configuration gives a key such as `chain.rpc` this value.
pub(crate) fn has_value(text: &str, key: &str, value: &Value) -> bool {
    let Ok(table) = toml::from_str::<Table>(text) else { return false };
    let whole = Value::Table(table);
    key.split('.').try_fold(&whole, |parent, name| parent.get(name)) == Some(value)
}
