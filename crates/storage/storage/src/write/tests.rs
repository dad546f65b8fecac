use super::*;

#[test]
fn conditions_compare_the_present_etag() {
    let name: ObjectName = "bucket/key".parse().unwrap();
    let matches = Condition::Matches(name.clone(), "a".into());
    let differs = Condition::Differs(name.clone(), "a".into());
    // The columns are for no object, for one with the ETag `a`, and for one with `b`.
    for (condition, expected) in [
        (Condition::Exists(name.clone()), [false, true, true]),
        (Condition::Absent(name.clone()), [true, false, false]),
        (matches, [false, true, false]),
        (differs, [true, false, true]),
    ] {
        let found = [None, Some("a"), Some("b")].map(|etag| condition.holds(etag, false));
        assert_eq!(found, expected, "{condition:?}");
    }
    assert!(Condition::Empty(name.clone()).holds(None, false));
    assert!(!Condition::Empty(name).holds(None, true));
}

#[test]
fn a_batch_ends_before_the_first_write_that_does_not_fit() {
    let record = |record_bytes| WriteSize { record_bytes, tail_bytes: 0 };
    let tails = |tail_bytes| WriteSize { record_bytes: 0, tail_bytes };
    for (sizes, count) in [
        (vec![], 0),
        (vec![record(MAX_RECORD_BYTES), tails(MAX_TAIL_BYTES)], 2),
        (vec![record(MAX_RECORD_BYTES - 1), record(2), record(1)], 1),
        (vec![tails(MAX_TAIL_BYTES - 1), tails(1), tails(1)], 2),
    ] {
        assert_eq!(WriteSize::count_fitting(sizes.iter().copied()), count, "{sizes:?}");
    }
}
