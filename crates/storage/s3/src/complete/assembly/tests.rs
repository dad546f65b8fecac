use super::*;
use crate::testing::{object, with_code};

const CRC32: &str = "x-amz-checksum-crc32";

fn listed(number: i32, etag: &str) -> CompletedPart {
    CompletedPart { part_number: Some(number), e_tag: Some(headers::etag(etag)), ..CompletedPart::default() }
}

/// A part with the ETag `aa` and the CRC32 `AAAAAQ==`.
fn stored(size: u64) -> Object {
    let headers = BTreeMap::from([(CRC32.to_owned(), "AAAAAQ==".to_owned())]);
    Object { etag: "aa".into(), headers, ..object(&[size]) }
}

#[test]
fn parts_are_listed_in_order_and_the_last_of_a_number_counts() {
    for (next, expected) in
        [(None, Ok(false)), (Some(9), Ok(false)), (Some(5), Ok(true)), (Some(4), Err("InvalidPartOrder"))]
    {
        let next = next.map(|number| listed(number, "aa"));
        assert_eq!(with_code(is_superseded(&listed(5, "aa"), next.as_ref())), expected, "{next:?}");
    }
}

#[test]
fn a_part_is_the_listed_one_and_large_enough() {
    let with_crc = |crc: &str| CompletedPart { checksum_crc32: Some(crc.into()), ..listed(1, "aa") };
    for (size, listed, is_last, expected) in [
        (Some(MIN_PART_BYTES), listed(1, "aa"), false, Ok(())),
        (Some(MIN_PART_BYTES - 1), listed(1, "aa"), false, Err("EntityTooSmall")),
        (Some(0), listed(1, "aa"), true, Ok(())),
        (None, listed(1, "aa"), true, Err("InvalidPart")),
        (Some(1), listed(1, "bb"), true, Err("InvalidPart")),
        (Some(1), CompletedPart::default(), true, Err("InvalidPart")),
        (Some(1), with_crc("AAAAAQ=="), true, Ok(())),
        (Some(1), with_crc("AAAAAg=="), true, Err("InvalidPart")),
    ] {
        let checked = check_part(size.map(stored), &listed, is_last);
        assert_eq!(with_code(checked).map(drop), expected, "{size:?} bytes for {listed:?}");
    }
}

#[test]
fn a_joined_object_has_all_parts_up_to_its_limit() {
    let no_headers = HeaderMap::new();
    let joined = join(Object::empty(0), &[stored(7), stored(3)], &no_headers, 100).unwrap();
    assert_eq!(joined.size(), 10);
    assert_eq!(joined.modified, 100);
    assert!(joined.etag.ends_with("-2"));
    let too_large = join(Object::empty(0), &[stored(MAX_JOINED_BYTES), stored(1)], &no_headers, 100);
    assert_eq!(with_code(too_large).map(drop), Err("EntityTooLarge"));
}

#[test]
fn a_stated_checksum_is_verified() {
    for (name, value, expected) in [
        (CRC32, "AAAAAQ==", Ok(())),
        (CRC32, "AAAAAg==", Err("BadDigest")),
        ("x-amz-checksum-crc32c", "AAAAAQ==", Err("InvalidRequest")),
    ] {
        let mut sent = HeaderMap::new();
        sent.insert(name, value.parse().unwrap());
        assert_eq!(
            with_code(join(Object::empty(0), &[stored(1)], &sent, 0)).map(drop),
            expected,
            "{name}: {value}"
        );
    }
}
