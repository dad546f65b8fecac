//! Property tests for all files: the encoding makes no difference, and a randomly changed file is either rejected
//! or has one canonical form.

use iono_manifest::{LeaseManifest, decode_text, parse, resolve};
use proptest::prelude::*;

/// One file for each dialect and for every way to write a scalar.
const FILES: [&str; 5] = [
    include_str!("released/icl-everything.yaml"),
    include_str!("released/akash-2.0.yaml"),
    include_str!("released/akash-2.1.yaml"),
    include_str!("released/scalars.yaml"),
    include_str!("released/least.yaml"),
];

/// Fragments that people write by mistake or in another dialect.
const WORDS: [&str; 24] = [
    "signedBy: {anyOf: [x]}",
    "attributes: {arch: arm64}",
    "attributes: {host: akash, region: nowhere}",
    "${NAME",
    "${NAME:-x}",
    " #cut",
    "\"quoted\"",
    "'",
    "ibc/170C677610AC31DF0904FFE09CD3B5C657492170E7E52372E48756B71E56F2F1",
    "12e3456",
    "16gi",
    "4 GB",
    "\n---\n",
    "\n...\n",
    "\u{feff}",
    "!!int \"3\"",
    "&a",
    "*a",
    "~",
    "[]",
    "{}",
    "tier: community-4",
    "port_range: 1-2",
    "größe 🚀",
];

proptest! {
    #![proptest_config(ProptestConfig::with_cases(512))]

    #[test]
    fn arbitrary_bytes_are_a_text_or_refused(bytes in prop::collection::vec(any::<u8>(), 0..64)) {
        if let Ok(text) = decode_text(&bytes) {
            let _ = parse(&text);
        }
    }

    #[test]
    fn every_text_is_read_back_from_every_encoding(text in "[a-z]\\PC{0,60}") {
        let marked = format!("\u{feff}{text}");
        let wide = |bytes: fn(u16) -> [u8; 2]| marked.encode_utf16().flat_map(bytes).collect::<Vec<u8>>();
        for bytes in [marked.clone().into_bytes(), wide(u16::to_le_bytes), wide(u16::to_be_bytes)] {
            prop_assert_eq!(decode_text(&bytes).unwrap(), text.clone());
        }
    }

    #[test]
    fn broken_files_have_one_form_or_none(
        file in 0..FILES.len(),
        changes in prop::collection::vec((any::<prop::sample::Index>(), 0..WORDS.len(), any::<bool>()), 1..4),
    ) {
        let mut words: Vec<&str> = FILES[file].split_inclusive([' ', '\n']).collect();
        for (at, word, keep) in changes {
            let at = at.index(words.len());
            if keep { words.insert(at, WORDS[word]) } else { words[at] = WORDS[word] }
        }
        match parse(&words.concat()) {
            Ok(deployment) => {
                let _ = deployment.order();
                let manifest = resolve(&deployment, |_| Ok(b"x".to_vec())).unwrap();
                prop_assert_eq!(LeaseManifest::decode(&manifest.canonical()).unwrap(), manifest);
            }
            Err(problems) => prop_assert!(!problems.0.is_empty()),
        }
    }
}
