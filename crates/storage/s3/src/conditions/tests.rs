use super::*;
use crate::testing::with_code;

const NONE: ReadConditions = ReadConditions {
    if_match: None,
    if_none_match: None,
    if_modified_since: None,
    if_unmodified_since: None,
};

fn tag(text: &str) -> Option<ETagCondition> {
    Some(text.parse().unwrap())
}

#[test]
fn reads_compare_the_etag_before_the_time() {
    let object = Object { etag: "a".into(), ..Object::empty(100) };
    let at = |seconds| Some(time(seconds));
    for (conditions, expected) in [
        (NONE, Ok(())),
        (ReadConditions { if_match: tag("\"a\""), ..NONE }, Ok(())),
        (ReadConditions { if_match: tag("*"), ..NONE }, Ok(())),
        (ReadConditions { if_match: tag("\"b\""), ..NONE }, Err("PreconditionFailed")),
        (ReadConditions { if_none_match: tag("\"a\""), ..NONE }, Err("NotModified")),
        (ReadConditions { if_none_match: tag("\"b\""), ..NONE }, Ok(())),
        (ReadConditions { if_unmodified_since: at(100), ..NONE }, Ok(())),
        (ReadConditions { if_unmodified_since: at(99), ..NONE }, Err("PreconditionFailed")),
        (ReadConditions { if_modified_since: at(99), ..NONE }, Ok(())),
        (ReadConditions { if_modified_since: at(100), ..NONE }, Err("NotModified")),
        (ReadConditions { if_match: tag("\"a\""), if_unmodified_since: at(99), ..NONE }, Ok(())),
        (ReadConditions { if_none_match: tag("\"b\""), if_modified_since: at(100), ..NONE }, Ok(())),
    ] {
        assert_eq!(with_code(conditions.check_read(&object)), expected, "{conditions:?}");
        let for_copy = expected.map_err(|_| "PreconditionFailed");
        assert_eq!(with_code(conditions.check_source(&object)), for_copy, "{conditions:?}");
    }
}

#[test]
fn the_conditions_of_a_write_are_checked_at_its_commit() {
    let name: ObjectName = "bucket/key".parse().unwrap();
    let exists = Condition::Exists(name.clone());
    for (if_match, if_none_match, expected) in [
        (None, None, vec![]),
        (tag("*"), None, vec![exists.clone()]),
        (tag("\"a\""), None, vec![exists, Condition::Matches(name.clone(), "a".into())]),
        (None, tag("*"), vec![Condition::Absent(name.clone())]),
        (None, tag("\"a\""), vec![Condition::Differs(name.clone(), "a".into())]),
    ] {
        assert_eq!(WriteConditions { if_match, if_none_match }.on_journal(&name), expected);
    }
}
