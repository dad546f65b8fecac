//! Reads any bytes as an archive of `docker save`, and as the files in one. Nothing may panic.
#![no_main]

#[allow(dead_code, reason = "only the reading is fuzzed")]
#[path = "../src/docker/export.rs"]
mod export;

// This crate stands in for `iono-private-files`, with a limit that short inputs reach.
extern crate self as iono_private_files;
const MAX_FILE: u64 = 1_024;

fn check(archive: &[u8]) {
    if let Ok(export) = export::Export::read(archive, tempfile::tempfile().unwrap()) {
        assert_eq!(export.bytes_of(export.configuration.digest), export.configuration.bytes.len() as u64);
    }
}

/// A fuzzer hardly finds the checksums of tar's headers by itself.
fn archive_of(bytes: &[u8]) -> Vec<u8> {
    let mut archive = tar::Builder::new(Vec::new());
    let contents = bytes.splitn(3, |byte| *byte == b'|');
    for (name, content) in ["manifest.json", "Config", "layer"].into_iter().zip(contents) {
        let mut header = tar::Header::new_gnu();
        header.set_size(content.len() as u64);
        archive.append_data(&mut header, name, content).unwrap();
    }
    archive.into_inner().unwrap()
}

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    check(bytes);
    check(&archive_of(bytes));
});
