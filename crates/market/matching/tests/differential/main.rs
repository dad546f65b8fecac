//! Differential tests: this crate and the contracts must compute the same results for the same random records.
//! There are 10,000 records, or 100,000 if `REPLAY_ALL` is set. The tests write them to files, on which Foundry
//! runs the Solidity side (`contracts/test/differential`).
#![allow(clippy::unwrap_used, clippy::print_stderr)]

mod eligibility;
mod orders;

use std::path::Path;
use std::process::Command;

use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng};

/// Foundry's index of compiled files.
const INDEX: &str = "solidity-files-cache.json";

/// A random number of up to `bits` bits, in which zero, small numbers and the largest one are frequent.
fn skewed(random: &mut StdRng, bits: u32) -> u128 {
    let width = random.random_range(0..=bits);
    match random.random_range(0..8) {
        0 => (1 << bits) - 1,
        1 => 0,
        _ if width == 0 => 0,
        _ => random.random::<u128>() & ((1 << width) - 1),
    }
}

/// Writes `files` files with `each` records and their expected results, and runs the Solidity test `name` on them.
/// Without `REPLAY_ALL`, only a tenth of the files is used.
fn replay(name: &str, files: u64, each: u64, mut record: impl FnMut(u64, &mut StdRng, &mut Vec<u8>)) {
    let files = if std::env::var_os("REPLAY_ALL").is_some() { files } else { files / 10 };
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..").canonicalize().unwrap();
    let forge = root.join("node_modules/@foundry-rs/forge-linux-amd64/bin/forge");
    assert!(forge.is_file(), "forge is missing: run `npm ci` first");
    let folder = format!("target/differential/{name}");
    std::fs::create_dir_all(root.join(&folder)).unwrap();
    let seed: u64 = rand::random();
    eprintln!("random records from seed {seed}");
    let mut random = StdRng::seed_from_u64(seed);
    let written = (0..files).map(|file| {
        let mut bytes = Vec::new();
        (1..=each).for_each(|number| record(number, &mut random, &mut bytes));
        let path = format!("{folder}/{file}.bin");
        std::fs::write(root.join(&path), bytes).unwrap();
        path
    });
    let written: Vec<String> = written.collect();
    // With a filter, Foundry compiles all sources again unless its index has no mark of dynamic linking. It rewrites
    // the index, so each run gets a copy.
    assert!(Command::new(root.join("tools/contracts")).status().unwrap().success());
    std::fs::copy(root.join("cache/script").join(INDEX), root.join(&folder).join(INDEX)).unwrap();
    let output = Command::new(forge)
        .current_dir(&root)
        .env("FOUNDRY_CACHE_PATH", &folder)
        .env("FOUNDRY_DYNAMIC_TEST_LINKING", "false")
        .env("REPLAY_FILES", written.join(","))
        .env("REPLAY_RECORDS", (files * each).to_string())
        .args(["test", "--match-path", &format!("contracts/test/differential/{name}"), "--json"])
        .args(["--gas-limit", "18446744073709551615", "--memory-limit", "4294967296"])
        .output()
        .unwrap();
    std::fs::remove_dir_all(root.join(&folder)).unwrap();
    let text =
        [output.stdout, output.stderr].map(|bytes| String::from_utf8_lossy(&bytes).into_owned()).concat();
    assert!(output.status.success(), "seed {seed}: {text}");
    assert!(text.contains("\"status\":\"Success\""), "{text}");
}
