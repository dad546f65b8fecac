use super::*;

#[test]
fn private_addresses_are_recognised_in_every_notation() {
    let cases = [
        ("127.0.0.1", true),
        ("2130706433", true),
        ("10.0.0.1", true),
        ("[::1]", true),
        ("[::ffff:10.0.0.1]", true),
        ("[2002:c0a8:1::]", true),
        ("1.1.1.1", false),
        ("holder.example", false),
    ];
    for (host, expected) in cases {
        let url = Url::parse(&format!("https://{host}:7000/v1/")).unwrap();
        assert_eq!(names_private_address(&url), expected, "{host}");
    }
}

#[test]
fn a_refusal_is_read_from_any_body() {
    let cases = [
        (r#"{"error":"unpaid","message":"pay"}"#, Code::Unpaid, "pay"),
        (r#"{"error":"of_a_later_release","message":"new"}"#, Code::Unavailable, "new"),
        (r#"{"error":"full","message":"a\u001b[2J\nb"}"#, Code::Full, "a[2Jb"),
        ("<html>", Code::Unavailable, "502 Bad Gateway"),
    ];
    for (body, code, message) in cases {
        let refusal = refusal_in(StatusCode::BAD_GATEWAY, body.as_bytes());
        assert_eq!(refusal.code, code, "{body}");
        assert_eq!(refusal.message, message);
    }
}

#[test]
fn a_long_message_is_cut() {
    assert_eq!(printable(&"ä".repeat(1_000)), "ä".repeat(MAX_MESSAGE_CHARS));
}
