use std::assert_matches;

use super::*;

const SCHEMA: Schema = Schema { first_version: 2, create: &["a", "b"], migrations: &["to 3", "to 4"] };

#[test]
fn a_database_runs_only_what_it_lacks() {
    let cases: [(Option<i64>, &[&str]); 4] = [
        (None, &["a", "b", "to 3", "to 4"]),
        (Some(2), &["to 3", "to 4"]),
        (Some(3), &["to 4"]),
        (Some(4), &[]),
    ];
    for (version, expected) in cases {
        assert_eq!(SCHEMA.missing_scripts(version).unwrap(), expected, "{version:?}");
    }
}

#[test]
fn unknown_versions_are_refused() {
    assert_matches!(SCHEMA.missing_scripts(Some(1)), Err(OpenError::Older { found: 1 }));
    assert_matches!(SCHEMA.missing_scripts(Some(5)), Err(OpenError::Newer { found: 5, supported: 4 }));
}
