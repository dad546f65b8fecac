//! A temporary Foundry project in which forge runs the built-in script.
//!
//! Forge runs only what it has compiled, and the format of its cache changes between versions. The command line of solc does
//! not. So the project has an empty source, and a stand-in for solc that answers with the recorded code.

use std::fs::Permissions;
use std::io;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use alloy::primitives::hex;
use iono_error::{ErrorContext as _, ErrorKind, Result};
use serde_json::{Map, Value, json};
use tokio::process::Command;

use crate::artifacts::Artifact;
use crate::built_in::Code;
use crate::forge::{Project, SCRIPT};

const SOLC: &str = include_str!("replay/solc");
const SETTINGS: &str = include_str!("replay/foundry.toml");
/// Forge saves the RPC's URL in the project, and a URL may have a key in it.
const OWNER_ONLY: u32 = 0o700;
const TEMPORARY_HINT: &str = "name another folder for temporary files in the variable TMPDIR";

/// Writes the project. `forge` is the program that will run in it.
pub(crate) async fn project(code: &Code, forge: &Path) -> Result<Project> {
    let parent = std::env::temp_dir();
    let doing = format!("cannot unpack the contracts in {}", parent.display());
    // Forge compares paths as text when it decides where a script may write.
    let parent = parent.canonicalize().or_hint(ErrorKind::Setup, &doing, TEMPORARY_HINT)?;
    let folder = tempfile::Builder::new()
        .prefix("iono-contracts-")
        .permissions(Permissions::from_mode(OWNER_ONLY))
        .tempdir_in(&parent);
    let folder = folder.or_hint(ErrorKind::Setup, &doing, TEMPORARY_HINT)?;
    write_files(code, folder.path()).or_hint(ErrorKind::Setup, &doing, TEMPORARY_HINT)?;

    // Hardened servers allow no programs in /tmp, and forge would not say so.
    let started = Command::new(folder.path().join("solc")).arg("--version").output().await;
    let doing = format!("cannot run a program in {}", parent.display());
    started.or_hint(ErrorKind::Setup, doing, TEMPORARY_HINT)?;
    Ok(Project::temporary(folder, forge))
}

fn write_files(code: &Code, root: &Path) -> io::Result<()> {
    let metadata = &code.script.metadata;
    iono_files::replace(&root.join("solc"), OWNER_ONLY, SOLC.as_bytes())?;
    std::fs::write(root.join("version"), format!("Version: {}\n", metadata.compiler()))?;
    std::fs::write(root.join("output.json"), compiler_output(code).to_string())?;
    let settings = format!("{SETTINGS}evm_version = \"{}\"\n", metadata.evm_version());
    std::fs::write(root.join("foundry.toml"), settings)?;
    let script = root.join(SCRIPT);
    std::fs::create_dir_all(script.parent().unwrap_or(root))?;
    std::fs::write(script, "contract Deploy {}\n")
}

/// The standard JSON output of solc, as if the script's file had all contracts. The script finds them by name alone.
fn compiler_output(code: &Code) -> Value {
    let mut contracts = Map::new();
    contracts.insert("Deploy".to_owned(), contract_output(&code.script, &code.abi));
    for (name, artifact) in &code.contracts {
        contracts.insert(name.clone(), contract_output(artifact, &json!([])));
    }
    json!({ "sources": { SCRIPT: { "id": 0 } }, "contracts": { SCRIPT: contracts } })
}

fn contract_output(artifact: &Artifact, abi: &Value) -> Value {
    json!({
        "abi": abi,
        "evm": {
            "bytecode": { "object": hex::encode(&artifact.creation) },
            "deployedBytecode": { "object": hex::encode(artifact.runtime_code()) },
        },
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::built_in::BuiltIn;

    #[tokio::test]
    async fn the_project_is_private_and_leaves_nothing_behind() {
        let project = project(&BuiltIn::unpack().unwrap().code, Path::new("forge")).await.unwrap();
        let root = project.root.clone();
        assert_eq!(root.metadata().unwrap().permissions().mode() & 0o777, OWNER_ONLY);
        drop(project);
        assert!(!root.exists());
    }
}
