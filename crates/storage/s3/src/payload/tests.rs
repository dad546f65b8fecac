use axum::body::to_bytes;

use super::*;

const SHA256_OF_ABC: &str = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";

fn shared(stated_hashes: &[&str], body: &'static str) -> Request {
    let mut request = Request::builder().header(header::CONTENT_LENGTH, body.len());
    for hash in stated_hashes {
        request = request.header(X_AMZ_CONTENT_SHA256, *hash);
    }
    Payload::share(request.body(Body::from(body)).unwrap())
}

#[test]
fn only_a_body_with_one_stated_hash_can_be_taken() {
    let cases: [(&[&str], bool); 5] = [
        (&[SHA256_OF_ABC], true),
        (&[], false),
        (&["UNSIGNED-PAYLOAD"], false),
        (&["STREAMING-AWS4-HMAC-SHA256-PAYLOAD"], false),
        (&[SHA256_OF_ABC, "UNSIGNED-PAYLOAD"], false),
    ];
    for (stated_hashes, expected) in cases {
        let request = shared(stated_hashes, "abc");
        assert_eq!(request.extensions().get::<Payload>().is_some(), expected, "{stated_hashes:?}");
    }
}

#[tokio::test]
async fn a_body_that_is_not_taken_reaches_the_library() {
    let body = shared(&[SHA256_OF_ABC], "abc").into_body();
    assert_eq!(body.size_hint().exact(), Some(3));
    assert_eq!(to_bytes(body, usize::MAX).await.unwrap(), "abc");
}

#[tokio::test]
async fn a_taken_body_has_to_have_its_hash() {
    for (sent, is_accepted) in [("abc", true), ("abd", false), ("", false)] {
        let request = shared(&[SHA256_OF_ABC], sent);
        let (body, mut check) = request.extensions().get::<Payload>().unwrap().take();
        check.update(&to_bytes(body, usize::MAX).await.unwrap());
        assert_eq!(check.finish().is_ok(), is_accepted, "{sent}");
    }
}
