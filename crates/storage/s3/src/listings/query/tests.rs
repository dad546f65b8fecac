use super::*;
use crate::testing::with_code;

#[test]
fn a_page_has_up_to_a_thousand_keys() {
    for (wanted, size) in
        [(None, Ok(1_000)), (Some(0), Ok(0)), (Some(1_001), Ok(1_000)), (Some(-1), Err("InvalidArgument"))]
    {
        assert_eq!(with_code(page_size(wanted)), size, "{wanted:?}");
    }
}

#[test]
fn keys_are_encoded_on_request_but_for_their_slashes() {
    for (is_encoded, expected) in [(false, "a b/ü+"), (true, "a%20b/%C3%BC%2B")] {
        let query = Query { bucket: "bucket", prefix: None, delimiter: None, is_encoded, limit: None };
        assert_eq!(query.encode("a b/ü+"), expected);
    }
}

#[test]
fn a_page_begins_after_the_later_of_token_and_start() {
    let after_m = continuation_token("m");
    for (token, start_after, expected) in [
        (None, None, Ok("")),
        (None, Some("a"), Ok("a")),
        (Some(after_m.as_str()), Some("a"), Ok("m")),
        (Some(after_m.as_str()), Some("z"), Ok("z")),
        (Some("!"), None, Err("InvalidArgument")),
    ] {
        assert_eq!(with_code(resume_after(token, start_after)), expected.map(str::to_owned), "{token:?}");
    }
}

#[test]
fn a_marker_without_an_id_is_after_all_uploads_of_its_key() {
    let id = "f".repeat(ID_BYTES);
    let upload = UploadMarker { key: "a\0b", id: Some(&id) };
    assert_eq!(UploadMarker::parse(&upload.name()), upload);
    assert_eq!(UploadMarker::parse("folder/"), UploadMarker { key: "folder/", id: None });
    for id in [None, Some("")] {
        assert!(UploadMarker { key: "a\0b", id }.name() > upload.name());
    }
}
