//! What a caller asks of an upload, and what it learns afterwards.

use iono_client::{Error, ErrorKind, Result};
use iono_vault::ObjectName;
use serde::Serialize;
use tokio_util::sync::CancellationToken;

use super::Transferred;

/// How [`Vault::upload`](crate::Vault::upload) stores files.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct UploadOptions {
    /// Paths below the folder that are left out, as patterns of a `.gitignore`.
    pub exclude: Vec<String>,
    /// Whether symbolic and hard links, folders, modes, owners, times, extended attributes and holes are stored too.
    pub archive: bool,
    /// Whether the objects are removed that the folder has no file for. Excluded ones stay.
    pub removes_others: bool,
    /// Whether files are sent also if the vault has their content.
    pub resends: bool,
    /// Whether the steps are only listed.
    pub is_dry_run: bool,
    /// Ends the upload early. What was sent until then is kept for the next one.
    pub stop: CancellationToken,
}

/// What an upload did. Its numbers count files and links, and no folders.
#[derive(Debug, Clone, Default, Serialize)]
#[non_exhaustive]
pub struct Uploaded {
    /// The files that the vault now has, whether or not they had to be sent, and what was left out.
    #[serde(flatten)]
    pub stored: Transferred,
    /// How many of those files the vault had already.
    pub unchanged: usize,
    /// The bytes of content that were sent.
    pub sent_bytes: u64,
    /// The number of objects that were removed.
    pub removed: usize,
    /// The number of objects without a file that stay, because not all files were stored.
    pub not_removed: usize,
    /// The files and folders that could not be stored, each with its reason.
    pub failed: Vec<String>,
    /// The files that changed while they were read. Their objects may mix two versions.
    pub changed_meanwhile: Vec<String>,
    /// The patterns to exclude that have decided about no file and no object.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub unused_patterns: Vec<String>,
    /// Whether the upload was stopped before its end.
    pub is_interrupted: bool,
    /// What a dry run would do.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub steps: Vec<Step>,
}

/// What an upload would do to one object.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Step {
    /// What is done to the object.
    pub action: Action,
    /// The object's bucket and key.
    pub name: ObjectName,
}

/// What is done to an object.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Action {
    /// The object's content is sent.
    Send,
    /// No content is sent. It gets other attributes, or the content that the vault has for another name of its file.
    Update,
    /// The object is removed.
    Remove,
}

impl Uploaded {
    /// The report of an upload that was stopped before its first file.
    pub(crate) fn interrupted() -> Self {
        Self { is_interrupted: true, ..Self::default() }
    }

    /// What was stored, or an error if any file has failed.
    pub(crate) fn into_complete(self) -> Result<Transferred> {
        let Some(first) = self.failed.first() else { return Ok(self.stored) };
        let message = format!("{} files were not stored, and the others were; {first}", self.failed.len());
        Err(Error::new(ErrorKind::Failed, message))
    }
}
