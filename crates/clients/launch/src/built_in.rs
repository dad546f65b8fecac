//! The compiled script, the contracts and their sources, as this program contains them. `tools/pack-contracts` writes the
//! files in `generated/`, and `build.rs` packs the repository's own sources.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::path::Path;

use flate2::read::GzDecoder;
use iono_error::{Error, ErrorContext as _, ErrorKind, Result};
use serde::Deserialize;
use serde_json::Value;

use crate::artifacts::Artifact;

const CODE: &[u8] = include_bytes!("../generated/code.json.gz");
const LIBRARY_SOURCES: &[u8] = include_bytes!("../generated/libraries.json.gz");
const OWN_SOURCES: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/sources.gz"));
const UNREADABLE: &str = "cannot read the contracts that are built into this program";

/// Texts by their path in the repository.
type Sources = BTreeMap<String, String>;

/// What the compiler made of the script and of the contracts that it deploys.
#[derive(Deserialize)]
pub(crate) struct Code {
    pub(crate) script: Artifact,
    /// The script's functions, and the errors of all contracts.
    pub(crate) abi: Value,
    /// The compiled contracts, by their names in Solidity.
    pub(crate) contracts: BTreeMap<String, Artifact>,
}

pub(crate) struct BuiltIn {
    pub(crate) code: Code,
    own_sources: Sources,
    library_sources: Sources,
}

impl BuiltIn {
    pub(crate) fn unpack() -> Result<Self> {
        let code = serde_json::from_str(&decompress(CODE)?).or_fail(ErrorKind::Setup, UNREADABLE)?;
        let library_sources =
            serde_json::from_str(&decompress(LIBRARY_SOURCES)?).or_fail(ErrorKind::Setup, UNREADABLE)?;
        let packed = decompress(OWN_SOURCES)?;
        let mut fields = packed.split('\0');
        let mut own_sources = Sources::new();
        while let Some(path) = fields.next()
            && let Some(text) = fields.next()
        {
            own_sources.insert(path.to_owned(), text.to_owned());
        }
        Ok(Self { code, own_sources, library_sources })
    }

    pub(crate) fn artifact(&self, contract: &str) -> Result<Artifact> {
        self.code.contracts.get(contract).cloned().ok_or_else(|| missing(contract))
    }

    pub(crate) fn source(&self, path: &str) -> Result<String> {
        let text = self.own_sources.get(path).or_else(|| self.library_sources.get(path));
        text.cloned().ok_or_else(|| missing(path))
    }

    /// The first of the repository's own sources that the checkout at `root` lacks, or has with another text.
    pub(crate) fn first_changed_source(&self, root: &Path) -> Option<&str> {
        let is_same = |path: &str, text: &str| {
            std::fs::read_to_string(root.join(path)).is_ok_and(|checked_out| checked_out == text)
        };
        let (path, _) = self.own_sources.iter().find(|(path, text)| !is_same(path, text))?;
        Some(path)
    }
}

fn decompress(bytes: &[u8]) -> Result<String> {
    std::io::read_to_string(GzDecoder::new(bytes)).or_fail(ErrorKind::Setup, UNREADABLE)
}

fn missing(what: &str) -> Error {
    Error::new(ErrorKind::Setup, format!("{UNREADABLE}: {what} is missing"))
        .hint("run `make bindings` in the repository, and build the program again")
}
