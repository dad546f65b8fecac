//! The compiled contracts, and the arguments of their constructors.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use alloy::primitives::{Address, Bytes};
use iono_error::{Error, ErrorContext as _, ErrorKind, Result};
use serde::Deserialize;

use crate::standard_json::Metadata;

/// A compiled contract.
#[derive(Clone, PartialEq, Deserialize)]
pub(crate) struct Artifact {
    /// The code that creates the contract, without the constructor's arguments.
    pub(crate) creation: Bytes,
    /// Where the creation code has the code that stays on the chain.
    runtime: Place,
    /// Where the constructor writes immutable values into that code, in ascending order.
    immutables: Vec<Place>,
    pub(crate) metadata: Metadata,
}

/// A range of bytes.
#[derive(Clone, Copy, PartialEq, Deserialize)]
struct Place {
    start: usize,
    length: usize,
}

/// The file that forge writes for a contract.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct ForgeArtifact {
    bytecode: ForgeCode,
    deployed_bytecode: ForgeCode,
    raw_metadata: String,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct ForgeCode {
    object: Bytes,
    #[serde(default)]
    immutable_references: BTreeMap<String, Vec<Place>>,
}

/// The contracts that the script can deploy under a name.
pub(crate) fn contracts_of(name: &str) -> Vec<&str> {
    match name {
        "Spon" => vec!["SPON"],
        "Randomness" => vec!["BlockHashRandomness", "DrandRandomness"],
        "OperatorStaking" => vec!["StakingManager"],
        "Timelock" => vec!["TimelockController"],
        "RestakingSource" => vec!["EigenLayerSource"],
        "Stb" => vec!["STB"],
        "InsuranceFund" | "SupportFund" => vec!["Fund"],
        name if name.ends_with("Lock") => vec!["VestingLock"],
        name => vec![name],
    }
}

impl Artifact {
    /// Reads a contract from forge's folder of output.
    pub(crate) fn read(out: &Path, contract: &str) -> Result<Self> {
        let folder = out.join(format!("{contract}.sol"));
        let plain = folder.join(format!("{contract}.json"));
        // Forge may add the profile's name to a library's contract that the tests use too.
        let with_profile = folder.join(format!("{contract}.default.json"));
        let path = if with_profile.exists() && !plain.exists() { with_profile } else { plain };
        Self::read_file(&path)
    }

    pub(crate) fn read_file(path: &Path) -> Result<Self> {
        let doing = format!("cannot read {}", path.display());
        let json = std::fs::read(path).or_fail(ErrorKind::Setup, &doing)?;
        let file: ForgeArtifact = serde_json::from_slice(&json).or_fail(ErrorKind::Setup, &doing)?;

        let creation = file.bytecode.object;
        let runtime = file.deployed_bytecode.object;
        let Some(start) = (0..creation.len()).find(|start| creation[*start..].starts_with(&runtime)) else {
            return Err(Error::new(ErrorKind::Setup, format!("{doing}: its two codes do not match")));
        };
        let mut immutables: Vec<Place> =
            file.deployed_bytecode.immutable_references.into_values().flatten().collect();
        immutables.sort_by_key(|place| place.start);
        Ok(Self {
            creation,
            runtime: Place { start, length: runtime.len() },
            immutables,
            metadata: Metadata::read(&file.raw_metadata)?,
        })
    }

    /// The code that stays on the chain, with zeros for its immutable values.
    pub(crate) fn runtime_code(&self) -> &[u8] {
        &self.creation[self.runtime.start..][..self.runtime.length]
    }

    /// The constructor's arguments, which follow this contract's code in `creation`; `None` if `creation` has other
    /// code.
    pub(crate) fn arguments<'a>(&self, creation: &'a [u8]) -> Option<&'a [u8]> {
        creation.strip_prefix(&self.creation[..])
    }

    /// Whether this is its deployed code, with any immutable values.
    pub(crate) fn has_code(&self, mut code: Vec<u8>) -> bool {
        for Place { start, length } in &self.immutables {
            code.iter_mut().skip(*start).take(*length).for_each(|byte| *byte = 0);
        }
        code == self.runtime_code()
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
    let json = iono_private_files::read_bytes(&path, ErrorKind::Setup)?;
    serde_json::from_slice(&json).or_hint(ErrorKind::Setup, doing, "delete it")
}
