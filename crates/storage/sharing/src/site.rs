//! A version of a site, as the indexer gets it.

use std::fmt;
use std::str::FromStr;

use alloy_primitives::B256;
use iono_vault::FormatError;
use serde::{Deserialize, Serialize};

use crate::content::Content;
use crate::id::Id;

const MAX_NAME_BYTES: usize = 32;
const MAX_PATH_BYTES: usize = 1_024;
/// Largest length of all paths of a site together.
const MAX_ALL_PATHS_BYTES: usize = 1 << 20;
/// Largest size of all files of a site together.
const MAX_CONTENT_BYTES: u64 = 5 << 30;

/// What an owner calls a site.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct SiteName(String);

impl SiteName {
    /// The site's subdomain. It follows from the vault, so it needs no registry and survives the indexer's database.
    #[must_use]
    pub fn label(&self, vault: B256) -> String {
        format!("{self}-{}", Id::derive("ionosphere site 1", vault, self.0.as_bytes()))
    }
}

impl FromStr for SiteName {
    type Err = FormatError;

    fn from_str(text: &str) -> Result<Self, FormatError> {
        // DNS reserves labels with two hyphens in a row, such as those that begin with `xn--`.
        let is_word = |word: &str| {
            !word.is_empty() && word.bytes().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit())
        };
        if text.len() <= MAX_NAME_BYTES && text.split('-').all(is_word) {
            Ok(Self(text.to_owned()))
        } else {
            Err(FormatError::Invalid(
                "a site's name has 1 to 32 small letters, digits, or single hyphens between them",
            ))
        }
    }
}

impl fmt::Display for SiteName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl TryFrom<String> for SiteName {
    type Error = FormatError;

    fn try_from(text: String) -> Result<Self, FormatError> {
        text.parse()
    }
}

impl From<SiteName> for String {
    fn from(name: SiteName) -> Self {
        name.0
    }
}

/// All files of one version.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Site {
    /// The site's name within its vault.
    pub name: SiteName,
    /// The indexer serves the highest version that it has got.
    pub version: u64,
    /// Bytes that the site may serve in a day.
    pub daily_traffic: u64,
    /// The files, sorted by their paths.
    pub files: Vec<SiteFile>,
}

/// A published file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SiteFile {
    /// The file's path within the site; see [`is_site_path`].
    pub path: String,
    /// The BLAKE3 hash of the plain bytes, which is served as the ETag.
    pub hash: B256,
    /// The file's key, which encrypts nothing else.
    pub key: [u8; 32],
    /// Where the sealed blocks are.
    pub content: Content,
}

impl Site {
    /// Largest number of sites of a vault.
    pub const MAX_SITES: usize = 100;
    /// Largest number of files of a site.
    pub const MAX_FILES: usize = 10_000;
    /// Largest size of the encoded record.
    pub const MAX_BYTES: usize = 3 << 20;

    /// Refuses files, given as paths and sizes, that are too many or too large for a site.
    pub fn check_size<'a>(files: impl Iterator<Item = (&'a str, u64)>) -> Result<(), FormatError> {
        let mut count = 0;
        let mut path_bytes = 0;
        let mut content_bytes = 0_u64;
        for (path, size) in files {
            count += 1;
            path_bytes += path.len();
            content_bytes = content_bytes.saturating_add(size);
        }
        if !(1..=Self::MAX_FILES).contains(&count) {
            Err(FormatError::Invalid("a site has 1 to 10,000 files"))
        } else if path_bytes > MAX_ALL_PATHS_BYTES {
            Err(FormatError::Invalid("the paths of a site have at most 1 MiB together"))
        } else if content_bytes > MAX_CONTENT_BYTES {
            Err(FormatError::Invalid("a site has at most 5 GiB"))
        } else {
            Ok(())
        }
    }

    /// Refuses a record that breaks a rule.
    pub fn check(&self) -> Result<(), FormatError> {
        Self::check_size(self.files.iter().map(|file| (&file.path[..], file.content.size)))?;
        // The indexer's database has signed integers.
        let is_valid = i64::try_from(self.version).is_ok()
            && self.files.is_sorted_by(|first, second| first.path < second.path)
            && self.files.iter().all(|file| is_site_path(&file.path) && file.content.is_valid());
        if is_valid { Ok(()) } else { Err(FormatError::Invalid("the site's record is damaged")) }
    }
}

/// Whether this is a relative path of at most 1,024 bytes which browsers leave as it is.
#[must_use]
pub fn is_site_path(path: &str) -> bool {
    path.len() <= MAX_PATH_BYTES
        && !path.contains(|c: char| c.is_control() || c == '\\')
        && path.split('/').all(|part| !matches!(part, "" | "." | ".."))
}
