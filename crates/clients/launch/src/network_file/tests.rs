use alloy::primitives::Address;
use iono_client::Manifest;
use serde_json::{Value, json};

use super::Provenance::{Elsewhere, ThisMachine};
use super::*;
use crate::addresses::{book_with, names_in_book};

fn published() -> Value {
    let book = book_with(1, Address::repeat_byte(7), names_in_book()).unwrap();
    json!({"version": 1, "rpc": ["https://rpc.example.org/"], "addressBook": book})
}

fn parse(document: &Value) -> Result<NetworkFile, String> {
    NetworkFile::parse(document.to_string().as_bytes(), Elsewhere)
}

#[test]
fn a_file_is_read_with_a_byte_order_mark_and_with_keys_of_later_releases() {
    let mut later = published();
    later["explorer"] = json!("https://explorer.example.org");
    let file = NetworkFile::parse(format!("\u{feff}{later}\r\n").as_bytes(), Elsewhere).unwrap();
    assert_eq!(serde_json::to_value(file).unwrap(), published());
}

#[test]
fn a_wrong_value_is_refused_with_its_reason() {
    let cases = [
        ("version", json!(2), "it has version 2"),
        ("version", Value::Null, "--address-book"),
        ("rpc", json!([]), "`rpc`: it takes 1 to 8 URLs"),
        ("rpc", json!(vec!["https://rpc.example.org"; 9]), "and has 9"),
        ("starterImage", json!("nginx\"\n    env: [A=${HOME}]"), "`starterImage`"),
        ("starterImage", json!(""), "`starterImage`"),
        ("addressBook", json!({}), "missing field"),
        ("padding", json!("x".repeat(MAX_DOCUMENT_BYTES)), "more than 65536 bytes"),
    ];
    for (key, value, reason) in cases {
        let mut document = published();
        document[key] = value;
        let refusal = parse(&document).unwrap_err();
        assert!(refusal.contains(reason), "{key}: {refusal}");
    }
}

#[test]
fn bundlers_are_checked_like_endpoints_and_their_paths_are_not_shown() {
    let mut document = published();
    let bundlers = ["http://bundler.example.org/secret"];
    document["addressBook"]["paymaster"] = json!({"address": Address::ZERO, "bundlers": bundlers});
    assert_eq!(parse(&document).unwrap_err(), "`bundlers`: http://bundler.example.org has to use HTTPS");
}

#[test]
fn an_endpoint_needs_https_unless_it_and_the_file_are_on_this_machine() {
    let cases = [
        ("https://rpc.example.org/v2", Elsewhere, true),
        ("http://rpc.example.org", Elsewhere, false),
        ("http://rpc.example.org", ThisMachine, false),
        ("http://localhost.example.org", ThisMachine, false),
        ("http://127.0.0.1:8545", ThisMachine, true),
        ("http://[::1]:8545", ThisMachine, true),
        ("http://127.0.0.1:8545", Elsewhere, false),
        ("https://localhost:8545", Elsewhere, false),
        ("https://[::ffff:127.0.0.1]", Elsewhere, false),
        ("https://me:secret@rpc.example.org", Elsewhere, false),
        ("file:///run/node.ipc", ThisMachine, false),
    ];
    for (url, provenance, is_accepted) in cases {
        let flaw = flaw_of_endpoint(&url.parse().unwrap(), provenance);
        assert_eq!(flaw.is_none(), is_accepted, "{url} from {provenance:?}");
    }
}

#[test]
fn the_starter_is_a_valid_manifest_with_the_networks_image() {
    let mut document = published();
    assert!(parse(&document).unwrap().starter_manifest().contains(DEFAULT_STARTER_IMAGE));

    document["starterImage"] = json!("registry.example.org/hello:1");
    let text = parse(&document).unwrap().starter_manifest();
    assert!(text.contains("image: \"registry.example.org/hello:1\""), "{text}");

    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("hello.yaml");
    std::fs::write(&file, text).unwrap();
    Manifest::from_file(&file).unwrap().strict(true).parse().unwrap();
}
