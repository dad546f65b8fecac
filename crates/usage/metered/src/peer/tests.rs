use axum::Router;
use axum::routing::get;
use iono_http::{ConnectionLimits, Server};
use tokio::net::TcpListener;

use super::*;

const LONG_BYTES: usize = 3 << 20;

fn dialer(allows_private: bool) -> Dialer {
    Dialer::new(&SigningKey::random(), allows_private).unwrap()
}

fn long_answer() -> Vec<u8> {
    (0..LONG_BYTES).map(|offset| (offset % 251) as u8).collect()
}

/// Starts a server that has a long answer at `long`, and refuses `unpaid`.
async fn start_server() -> Endpoint {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    let routes = Router::new()
        .route("/v1/long", get(async || long_answer()))
        .route("/v1/unpaid", get(async || Code::Unpaid.because("pay")));
    let identity = dialer(true);
    let server = Server::new(listener, ConnectionLimits::NONE);
    tokio::spawn(crate::server::serve_on(server, &identity, routes).unwrap());
    format!("{:x}@localhost:{port}", identity.key().0).parse().unwrap()
}

async fn read(dialer: &Dialer, endpoint: &Endpoint, path: &str, limit: usize) -> Result<Bytes, ServiceError> {
    dialer.peer(endpoint)?.get_chunks(path, limit).await?.read_all().await
}

#[tokio::test]
async fn a_long_answer_arrives_whole_and_within_its_limit() {
    let endpoint = start_server().await;
    let reader = dialer(true);
    assert!(read(&reader, &endpoint, "long", LONG_BYTES).await.unwrap() == long_answer());

    let too_long = read(&reader, &endpoint, "long", LONG_BYTES - 1).await.unwrap_err();
    assert_eq!(too_long.code, Code::Invalid);
    let refused = read(&reader, &endpoint, "unpaid", LONG_BYTES).await.unwrap_err();
    assert_eq!(refused.code, Code::Unpaid);
}

#[tokio::test]
async fn short_and_long_reads_refuse_another_key_and_a_private_name_alike() {
    let endpoint = start_server().await;
    let mut with_other_key = endpoint.clone();
    with_other_key.key = dialer(true).key();
    for (reader, endpoint) in [(dialer(true), with_other_key), (dialer(false), endpoint)] {
        let short = read(&reader, &endpoint, "unpaid", MIN_BULK_BYTES - 1).await.unwrap_err();
        let long = read(&reader, &endpoint, "unpaid", MIN_BULK_BYTES).await.unwrap_err();
        assert_eq!(long.code, Code::Unavailable);
        assert_eq!(long.message, short.message);
    }
}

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
        let error = refusal_in(StatusCode::BAD_GATEWAY, body.as_bytes());
        assert_eq!(error.code, code, "{body}");
        assert_eq!(error.message, message);
    }
}

#[test]
fn a_long_message_is_cut() {
    assert_eq!(printable(&"ä".repeat(1_000)), "ä".repeat(MAX_MESSAGE_CHARS));
}
