use super::*;

#[tokio::test]
async fn a_body_is_read_up_to_its_limit() {
    // This record has a byte for its version, one for its length, and three of text.
    let record = encode(&"abc");
    for (limit, expected) in [(6, Some("abc")), (5, Some("abc")), (4, None)] {
        let read = Record::<String>::read(Body::from(record.clone()), limit).await;
        assert_eq!(read.ok().as_deref(), expected, "at most {limit} bytes");
    }
}

#[tokio::test]
async fn no_handler_can_allow_more_than_the_largest_body() {
    let body = Body::from(vec![0_u8; MAX_BODY_BYTES + 1]);
    let refusal = Record::<String>::read(body, usize::MAX).await.unwrap_err();
    assert_eq!(refusal.message, "the request is too long or incomplete");
}
