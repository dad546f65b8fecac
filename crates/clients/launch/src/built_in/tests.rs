use std::path::PathBuf;
use std::process::Command;

use super::*;

const STALE: &str = "is out of date in crates/clients/launch/generated: run `make bindings`";

fn repository() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..")
}

/// A further contract changes the script's code, so a missing one is noticed too.
#[test]
fn the_built_in_code_is_what_the_sources_compile_to() {
    let compiled = Command::new(repository().join("tools/contracts")).output().unwrap();
    assert!(compiled.status.success(), "{}", String::from_utf8_lossy(&compiled.stderr));
    let out = repository().join("out");
    let built_in = BuiltIn::unpack().unwrap();

    let script = Artifact::read_file(&out.join("Deploy.s.sol/Deploy.json")).unwrap();
    assert!(built_in.code.script == script, "the script {STALE}");
    for (name, artifact) in &built_in.code.contracts {
        assert!(*artifact == Artifact::read(&out, name).unwrap(), "{name} {STALE}");
    }
    for (path, text) in &built_in.library_sources {
        assert!(*text == std::fs::read_to_string(repository().join(path)).unwrap(), "{path} {STALE}");
    }
}

#[test]
fn every_contract_of_a_market_has_its_code_and_its_sources() {
    let built_in = BuiltIn::unpack().unwrap();
    for contract in crate::addresses::names().flat_map(crate::artifacts::contracts_of) {
        let metadata = built_in.artifact(contract).unwrap().metadata;
        metadata.standard_json(|path| built_in.source(path)).unwrap();
    }
}
