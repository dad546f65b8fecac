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
    /// Those that the script can deploy under a name.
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
        let read = |contract: &str| {
            let file =
                |profile| repository.artifacts().join(format!("{contract}.sol/{contract}{profile}.json"));
            // Forge may add the profile's name to a library's contract that the tests use too.
            let path =
                Some(file(".default")).filter(|path| path.exists() && !file("").exists()).unwrap_or(file(""));
            let doing = format!("cannot read {}", path.display());
            serde_json::from_slice(&std::fs::read(&path).or_fail(ErrorKind::Setup, &doing)?)
                .or_fail(ErrorKind::Setup, doing)
        };
        contracts.into_iter().map(read).collect()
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

/// By contract; none without the file.
pub(crate) fn read_arguments(book: &Path) -> Result<BTreeMap<Address, Bytes>> {
    let path = arguments_file(book);
    if !path.exists() {
        return Ok(BTreeMap::new());
    }
    let doing = format!("cannot read {}", path.display());
    serde_json::from_slice(&files::read_bytes(&path, ErrorKind::Setup)?).or_hint(
        ErrorKind::Setup,
        doing,
        "delete it",
    )
}
