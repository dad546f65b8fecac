use super::*;
use crate::testing::{object, with_code};

/// An object with all checksums of this content.
fn hashed(content: &[u8]) -> Object {
    let mut hasher = hasher(&NAMES);
    hasher.update(content);
    let headers = finish(hasher).into_iter().map(|(name, value)| (name.to_owned(), value)).collect();
    Object { headers, ..object(&[content.len() as u64]) }
}

#[test]
fn the_crcs_of_parts_give_that_of_the_whole() {
    let parts = [hashed(b"1234"), hashed(b"56"), hashed(b"789")];
    let whole = hashed(b"123456789");
    for name in [CRC32, CRC32C, CRC64NVME] {
        assert_eq!(of_full_object(name, &parts).as_ref(), Some(&whole.headers[name]), "{name}");
    }
    assert_eq!(of_full_object(SHA256, &parts), None);
    assert_eq!(of_full_object(CRC32, &[whole, object(&[1])]), None);
}

#[test]
fn a_composite_checksum_hashes_the_digests_and_counts_the_parts() {
    let parts = [hashed(b"a"), hashed(b"b")];
    let digests = [digest(SHA256, &parts[0]).unwrap(), digest(SHA256, &parts[1]).unwrap()].concat();
    assert_eq!(composite(SHA256, &parts), Some(format!("{}-2", hashed(&digests).headers[SHA256])));
    assert_eq!(composite(SHA256, &[object(&[1])]), None);
}

#[test]
fn each_algorithm_has_its_types() {
    for (name, asked, expected) in [
        (CRC32, None, Ok(COMPOSITE)),
        (CRC32, Some(FULL_OBJECT), Ok(FULL_OBJECT)),
        (CRC32, Some("OTHER"), Err("InvalidRequest")),
        (CRC64NVME, None, Ok(FULL_OBJECT)),
        (CRC64NVME, Some(COMPOSITE), Err("InvalidRequest")),
        (SHA256, Some(COMPOSITE), Ok(COMPOSITE)),
        (SHA256, Some(FULL_OBJECT), Err("InvalidRequest")),
    ] {
        assert_eq!(with_code(type_of_upload(name, asked)), expected, "{name} as {asked:?}");
    }
}
