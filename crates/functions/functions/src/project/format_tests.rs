//! From the keys `format`, `output` and `topics` to a definition.

use alloy::primitives::{B256, U256, keccak256};
use iono_function_protocol::definition::{Definition, Topics};

use super::Project;

const TYPED: &str = "
output:
  - string team
  - {type: uint price, deviation: 0.5%}
  - type: int64[] moves
    deviation: 100
";

const FILTERED: &str = "
triggers:
  - random: 5
  - log: Sold(uint256 price, address indexed to, string indexed item, int256 indexed change)
    address: 0x0000000000000000000000000000000000000001
    topics:
      change: [-1, 7]
      item: [tea]
      to: [0x0000000000000000000000000000000000000002]
";

fn project(keys: &str) -> Project {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("function.yaml"), format!("name: a\nimage: a\n{keys}")).unwrap();
    Project::open(folder.path()).unwrap()
}

#[test]
fn only_a_file_that_asks_for_something_new_gets_the_second_format() {
    for (keys, format, is_open) in [
        ("", 1, false),
        ("deviation: 5", 1, false),
        ("format: auto", 2, true),
        ("format: auto\noutput: [bool]", 2, false),
        ("format: 1", 1, false),
        ("format: 2", 2, false),
        (TYPED, 2, false),
        (FILTERED, 2, false),
    ] {
        let project = project(keys);
        assert_eq!(project.definition().unwrap().format, format, "{keys}");
        assert_eq!(project.in_first_format().is_some(), is_open, "{keys}");
    }
    assert_eq!(Project::database("a", 16).unwrap().definition().unwrap().format, 1);
}

#[test]
fn the_first_format_has_no_added_field() {
    let first = project("format: auto\ntriggers: [{random: 5}]").in_first_format().unwrap();
    let published = first.definition().unwrap().encode();
    assert_eq!(Definition::decode(&published).unwrap().encode(), published);
}

#[test]
fn fields_are_published_with_their_deviations() {
    let output = project(TYPED).definition().unwrap().output;
    let expected = serde_json::json!([
        {"type": "string"},
        {"type": "uint256", "deviation": {"relative": 50}},
        {"type": "int64[]", "deviation": {"absolute": 100}},
    ]);
    assert_eq!(serde_json::to_value(output).unwrap(), expected);
}

#[test]
fn topics_follow_the_order_of_the_indexed_parameters() {
    let definition = project(FILTERED).definition().unwrap();
    assert!(definition.topics_of(0).allows_all());
    let changes = vec![B256::from(U256::MAX), B256::with_last_byte(7)];
    assert_eq!(
        definition.topics_of(1),
        Topics([vec![B256::with_last_byte(2)], vec![keccak256("tea")], changes])
    );
}

#[test]
fn mistakes_in_types_and_topics_are_named() {
    for (keys, expected) in [
        ("output: []".to_owned(), "1 to 64 fields"),
        ("output: [float]".to_owned(), "`float` is no type"),
        ("output: [uint256 5%]".to_owned(), "a type and perhaps a name"),
        ("output: [{type: string, deviation: 1}]".to_owned(), "only integers"),
        ("triggers: [{random: 5, topics: {to: [1]}}]".to_owned(), "only a `log` trigger"),
        (format!("deviation: 5{TYPED}"), "at each field"),
        (format!("format: 1{TYPED}"), "need `format: 2`"),
        (format!("format: 1{FILTERED}"), "need `format: 2`"),
        (FILTERED.replace("change:", "price:"), "`price` is no indexed parameter"),
        (FILTERED.replace("[tea]", "[]"), "`item` has no values"),
        (FILTERED.replace("-1", "much"), "`much` is no int256"),
        (FILTERED.replace("-1, ", &"1, ".repeat(32)), "at most 32"),
    ] {
        let error = project(&keys).definition().unwrap_err().message;
        assert!(error.contains(expected), "{keys}: {error}");
    }
}

#[test]
fn a_deviation_without_types_is_warned_of() {
    let warnings = project("deviation: 0.5%").warnings();
    assert!(warnings.concat().starts_with("`deviation` without types"), "{warnings:?}");
    assert_eq!(project(TYPED).warnings(), Vec::<String>::new());
}
