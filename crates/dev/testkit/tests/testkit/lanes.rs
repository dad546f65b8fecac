//! A test's module decides its lane. A module that is named after no lane would fall into `market` unnoticed.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Write as _;
use std::path::Path;
use std::process::{Command, Stdio};

use regex::Regex;
use serde_json::json;

use crate::modules::packages;

/// The filter of each lane, in a workspace whose packages are named as their folders.
fn lanes(root: &Path) -> BTreeMap<String, String> {
    let describe = |folder| json!({"name": folder, "manifest_path": format!("/root/{folder}/Cargo.toml")});
    let packages: Vec<_> = packages(root).into_iter().map(describe).collect();
    let metadata = json!({"workspace_root": "/root", "packages": packages});

    let mut jq = Command::new("jq");
    jq.arg("--from-file").arg(root.join("tools/lib/lanes.jq"));
    let mut jq = jq.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    jq.stdin.take().unwrap().write_all(metadata.to_string().as_bytes()).unwrap();
    serde_json::from_slice(&jq.wait_with_output().unwrap().stdout).unwrap()
}

#[test]
fn the_top_modules_of_the_end_to_end_tests_are_the_lanes() {
    let root = iono_testkit::repo_root().unwrap();
    let main = std::fs::read_to_string(root.join("e2e/tests/e2e/main.rs")).unwrap();
    let declaration = Regex::new(r"(?m)^mod (\w+);").unwrap();
    let modules: BTreeSet<_> = declaration.captures_iter(&main).map(|found| found[1].to_owned()).collect();
    assert_eq!(modules, lanes(&root).into_keys().collect());
}

#[test]
fn every_lane_has_packages_and_none_is_in_two() {
    let root = iono_testkit::repo_root().unwrap();
    let package = Regex::new(r"package\(=([^)]+)\)").unwrap();
    let mut lanes = lanes(&root);
    // This lane is the complement of the others.
    lanes.remove("market").unwrap();

    let mut placed = BTreeSet::new();
    for (lane, filter) in &lanes {
        assert!(package.is_match(filter), "no package is in the folders of {lane}");
        for found in package.captures_iter(filter) {
            assert!(placed.insert(found[1].to_owned()), "{} is in {lane} and in another lane", &found[1]);
        }
    }
}
