//! The compiled contracts, and the arguments of their constructors.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use alloy::primitives::{Address, Bytes};
use iono_client::{ErrorContext as _, ErrorKind, Result, files};
use serde::Deserialize;

use crate::repository::Repository;

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Artifact {
    bytecode: Code,
    deployed_bytecode: Code,
    pub(crate) raw_metadata: String,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Code {
    object: Bytes,
    #[serde(default)]
    immutable_references: BTreeMap<String, Vec<Place>>,
}

#[derive(Deserialize)]
struct Place {
    start: usize,
    length: usize,
}

impl Artifact {
    /// Reads the contracts that the script can deploy under a name.
    pub(crate) fn named(repository: &Repository, name: &str) -> Result<Vec<Self>> {
        let contracts = match name {
            "Spon" => vec!["SPON"],
            "Randomness" => vec!["BlockHashRandomness", "DrandRandomness"],
            "OperatorStaking" => vec!["StakingManager"],
            "Timelock" => vec!["TimelockController"],
            "RestakingSource" => vec!["EigenLayerSource"],
            "Stb" => vec!["STB"],
            "InsuranceFund" | "SupportFund" => vec!["Fund"],
            name if name.ends_with("Lock") => vec!["VestingLock"],
            name => vec![name],
        };
        contracts.into_iter().map(|contract| Self::read(repository, contract)).collect()
    }

    fn read(repository: &Repository, contract: &str) -> Result<Self> {
        let folder = repository.artifacts().join(format!("{contract}.sol"));
        let plain = folder.join(format!("{contract}.json"));
        // Forge may add the profile's name to a library's contract that the tests use too.
        let with_profile = folder.join(format!("{contract}.default.json"));
        let path = if with_profile.exists() && !plain.exists() { with_profile } else { plain };
        let doing = format!("cannot read {}", path.display());
        let json = std::fs::read(&path).or_fail(ErrorKind::Setup, &doing)?;
        serde_json::from_slice(&json).or_fail(ErrorKind::Setup, doing)
    }

    /// What follows its code in a creation; `None` if that has other code.
    pub(crate) fn arguments<'a>(&self, creation: &'a [u8]) -> Option<&'a [u8]> {
        creation.strip_prefix(&self.bytecode.object[..])
    }

    /// Whether this is its deployed code, with any immutable values.
    pub(crate) fn has_code(&self, mut code: Vec<u8>) -> bool {
        for Place { start, length } in self.deployed_bytecode.immutable_references.values().flatten() {
            code.iter_mut().skip(*start).take(*length).for_each(|byte| *byte = 0);
        }
        code == self.deployed_bytecode.object
    }
}

/// The file beside an address book that has the constructors' arguments. Only an archive node could find them later.
pub(crate) fn arguments_file(book: &Path) -> PathBuf {
    book.with_extension("arguments.json")
}

/// Reads the constructors' arguments by the contracts' addresses. Without the file there are none.
pub(crate) fn read_arguments(book: &Path) -> Result<BTreeMap<Address, Bytes>> {
    let path = arguments_file(book);
    if !path.exists() {
        return Ok(BTreeMap::new());
    }
    let doing = format!("cannot read {}", path.display());
    let json = files::read_bytes(&path, ErrorKind::Setup)?;
    serde_json::from_slice(&json).or_hint(ErrorKind::Setup, doing, "delete it")
}
