#![allow(clippy::unwrap_used)]

use super::Values;

#[test]
fn only_a_plain_word_replaces_only_a_marked_name() {
    let cases = [
        ("YOUR_RPC_URL", "http://127.0.0.1:9000", true),
        ("YOUR_KEY_2", "/tmp/a-folder/key.json", true),
        ("http://127.0.0.1:8545", "http://127.0.0.1:9000", false),
        ("INDEXER", "host", false),
        ("YOUR_", "host", false),
        ("deploy YOUR_FILE", "file", false),
        ("YOUR_HOST", "", false),
        ("YOUR_HOST", "host --max-price 9", false),
        ("YOUR_HOST", "--force", false),
        ("YOUR_HOST", "#", false),
        ("YOUR_HOST", "host;true", false),
        ("YOUR_HOST", "$HOST", false),
        ("YOUR_HOST", "host\ntrue", false),
    ];
    for (name, value, is_accepted) in cases {
        assert_eq!(Values::default().set(name, value).is_ok(), is_accepted, "{name} = {value:?}");
    }
}

#[test]
fn whole_names_are_filled_in() {
    let mut values = Values::default();
    values.set("YOUR_HOST", "a").unwrap();
    values.set("YOUR_HOST_NAME", "b").unwrap();
    let cases = [
        ("YOUR_HOST:80 \"YOUR_HOST_NAME\" YOUR_HOST", Some("a:80 \"b\" a")),
        ("NOT_YOUR_HOST", Some("NOT_YOUR_HOST")),
        ("YOUR_HOST YOUR_PORT", None),
    ];
    for (text, expected) in cases {
        assert_eq!(values.fill(text).ok().as_deref(), expected, "{text}");
    }
}
