//! The bindings, their Solidity sources and their generator are as `make bindings` left them.

use std::fs;

use sha2::{Digest as _, Sha256};

#[test]
fn bindings_match_the_contracts() {
    let root = iono_testkit::repo_root().unwrap();
    let sums = fs::read_to_string(root.join("crates/chain/bindings/SHA256SUMS")).unwrap();
    let mut listed = Vec::new();
    for (sum, name) in sums.lines().map(|line| line.split_once("  ").unwrap()) {
        let found = fs::read(root.join(name)).map(|text| hex::encode(Sha256::digest(text)));
        assert!(found.is_ok_and(|found| found == sum), "{name} has changed: run `make bindings`");
        listed.push(root.join(name));
    }
    for folder in
        ["contracts/src/interfaces", "crates/dev/codegen/src", "crates/chain/bindings/src/interfaces"]
    {
        for entry in fs::read_dir(root.join(folder)).unwrap() {
            let path = entry.unwrap().path();
            assert!(listed.contains(&path), "{} is new: run `make bindings`", path.display());
        }
    }
}
