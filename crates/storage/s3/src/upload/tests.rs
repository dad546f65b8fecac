use alloy_primitives::B256;

use super::*;
use crate::testing::with_code;

#[test]
fn an_upload_is_found_again_from_its_record() {
    let id = Upload::new_id(1_700_000_000);
    for key in ["a", "a/b", "a\0b"] {
        let upload = Upload::new("bucket", key, &id).unwrap();
        assert_eq!(Upload::from_record(upload.record.clone()), Some(upload));
    }
    assert_eq!(with_code(Upload::new("bucket", "a", "../other")), Err("NoSuchUpload"));
}

#[test]
fn parts_have_numbers_that_sort() {
    let upload = Upload { record: internal_name("/record"), parts_prefix: "/p/".to_owned() };
    for (number, expected) in [
        (1, Ok("/p/00001")),
        (10_000, Ok("/p/10000")),
        (0, Err("InvalidArgument")),
        (10_001, Err("InvalidArgument")),
    ] {
        assert_eq!(with_code(upload.part(number)), expected.map(internal_name));
    }
}

#[test]
fn a_record_is_old_after_more_than_a_week() {
    let record = Entry {
        name: internal_name("/record"),
        size: 0,
        modified: 100,
        hash: B256::ZERO,
        etag: String::new(),
    };
    for (now, expected) in [(0, false), (100 + WEEK, false), (101 + WEEK, true)] {
        assert_eq!(is_old(&record, now), expected, "at {now}");
    }
}
