//! Tests the comparison of announcements, and keeps docs/reference/stages.md true.

use std::collections::BTreeSet;
use std::path::Path;

use alloy::primitives::aliases::U40;
use alloy::primitives::{B256, Bytes};
use iono_bindings::{Stage, StageAnnouncement, StagePart};

use super::competes;
use crate::addresses::{is_optional, names};
use crate::artifacts::contracts_of;
use crate::built_in::BuiltIn;

const PAGE: &str = include_str!("../../../../../docs/reference/stages.md");
/// The page's numbers are rounded, so that they need not change with every line.
const TOLERANCE_PERCENT: usize = 4;
/// Contracts that only testnets or some plans have. The page names them below its table.
const NOT_COUNTED: [&str; 3] = ["TestDollar", "DevDollar", "RestakingSource"];

/// The contracts and the lines that the table gives for a stage.
fn row(stage: &str) -> (Vec<&'static str>, usize) {
    let row = PAGE.lines().find_map(|line| line.strip_prefix(&format!("| [{stage}](#{stage}) | ")[..]));
    let (lines, contracts) = row.and_then(|row| row.split_once(" | ")).expect(stage);
    (contracts.split('`').skip(1).step_by(2).collect(), lines.replace(',', "").parse().unwrap())
}

fn first_stage() -> Vec<&'static str> {
    let is_later = |name: &str| Stage::ALL.iter().any(|stage| stage.contracts().contains(&name));
    // Only a market with a predecessor does not deploy SPON.
    let is_usual = |name: &str| name == "Spon" || !(is_optional(name) || NOT_COUNTED.contains(&name));
    names().filter(|name| is_usual(name) && !is_later(name)).collect()
}

/// The project's own files with code from which these contracts are compiled.
fn sources(built_in: &BuiltIn, names: &[&str]) -> BTreeSet<String> {
    let mut paths = BTreeSet::new();
    for name in names {
        // The first is the default.
        let artifact = built_in.artifact(contracts_of(name)[0]).unwrap();
        paths.extend(artifact.metadata.source_paths().map(str::to_owned));
    }
    paths.retain(|path| path.starts_with("contracts/src/") && !path.contains("/interfaces/"));
    paths
}

fn lines_of_code(source: &str) -> usize {
    let is_code = |line: &&str| !["//", "import ", "pragma "].iter().any(|start| line.starts_with(start));
    source.lines().map(str::trim).filter(|line| !line.is_empty()).filter(is_code).count()
}

#[test]
fn other_code_for_an_address_competes_under_any_label() {
    let part = |name: &str, hash| StagePart {
        name: name.to_owned(),
        codeHash: B256::repeat_byte(hash),
        arguments: Bytes::new(),
    };
    for (label, their_part, expected) in [
        ("keys", part("Ratings", 1), false),
        ("keys", part("Ratings", 2), true),
        ("usage", part("Ratings", 2), true),
        ("usage", part("UsageBook", 2), false),
    ] {
        let other = StageAnnouncement {
            stage: label.to_owned(),
            from: U40::MAX,
            installed: 0,
            parts: vec![their_part],
        };
        assert_eq!(competes(&other, "keys", &[part("Ratings", 1)]), expected, "{other:?}");
    }
}

#[test]
fn the_page_has_the_contracts_and_the_lines_of_each_stage() {
    let built_in = BuiltIn::unpack().unwrap();
    let first_sources = sources(&built_in, &first_stage());
    let mut stages = vec![(Stage::FIRST, first_stage(), first_sources.clone())];
    for stage in Stage::ALL {
        let new_sources = &sources(&built_in, stage.contracts()) - &first_sources;
        stages.push((stage.name(), stage.contracts().to_vec(), new_sources));
    }
    for (stage, contracts, paths) in stages {
        let (listed, listed_lines) = row(stage);
        assert_eq!(BTreeSet::from_iter(listed), BTreeSet::from_iter(contracts), "{stage}");
        let lines: usize = paths.iter().map(|path| lines_of_code(&built_in.source(path).unwrap())).sum();
        assert!(lines.abs_diff(listed_lines) * 100 <= lines * TOLERANCE_PERCENT, "{stage} has {lines} lines");
    }
}

#[test]
fn the_page_links_every_suite_of_invariants() {
    let tests = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../contracts/test");
    for entry in std::fs::read_dir(tests).unwrap() {
        let folder = entry.unwrap().file_name().into_string().unwrap();
        let is_linked = PAGE.contains(&format!("contracts/test/{folder})"));
        assert!(is_linked || !folder.starts_with("invariant-"), "the page does not link {folder}");
    }
}
