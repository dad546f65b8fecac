use super::*;
use crate::testing::{object, with_code};

#[test]
fn a_read_asks_for_a_range_or_a_part() {
    let in_parts = object(&[10, 20, 0]);
    for (header, part, expected) in [
        (None, None, Ok(None)),
        (Some("bytes=5-9"), None, Ok(Some(5..10))),
        (Some("bytes=25-99"), None, Ok(Some(25..30))),
        (Some("bytes=-4"), None, Ok(Some(26..30))),
        (Some("bytes=30-"), None, Err("InvalidRange")),
        (None, Some(1), Ok(Some(0..10))),
        (None, Some(2), Ok(Some(10..30))),
        (None, Some(3), Err("InvalidRange")),
        (None, Some(4), Err("InvalidPart")),
        (None, Some(0), Err("InvalidPart")),
        (Some("bytes=0-1"), Some(1), Err("InvalidRequest")),
    ] {
        let parsed = header.map(|header| RangeHeader::parse(header).unwrap());
        assert_eq!(with_code(of_read(&in_parts, parsed, part)), expected, "{header:?}, part {part:?}");
    }
    assert_eq!(with_code(of_read(&object(&[0]), None, Some(1))), Ok(None));
}

#[test]
fn a_copy_names_both_ends_within_its_source() {
    for (header, expected) in [
        (None, Ok(0..10)),
        (Some("bytes=2-9"), Ok(2..10)),
        (Some("bytes=2-10"), Err("InvalidRange")),
        (Some("bytes=2-"), Err("InvalidArgument")),
        (Some("bytes=-2"), Err("InvalidArgument")),
        (Some("2-9"), Err("InvalidArgument")),
    ] {
        assert_eq!(with_code(of_copy(header, 10)), expected, "{header:?}");
    }
}

#[test]
fn the_file_api_takes_open_and_empty_ranges() {
    for (start, end, expected) in [
        (None, None, Some(0..10)),
        (Some(-1), Some(4), Some(0..4)),
        (Some(4), Some(-1), Some(4..10)),
        (Some(10), None, Some(10..10)),
        (Some(5), Some(4), None),
        (None, Some(11), None),
        (Some(-2), None, None),
    ] {
        assert_eq!(of_file(start, end, 10), expected, "{start:?} to {end:?}");
    }
}
