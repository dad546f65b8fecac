//! Each rule that keeps other pages, other hosts and old links out.
#![allow(clippy::unwrap_used, missing_docs)]

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};

use axum::Router;
use axum::body::{Body, to_bytes};
use axum::routing::{get, post};
use futures::{FutureExt as _, stream};
use http::{Request, StatusCode};
use iono_portal::{Sessions, TOKEN_HEADER, router};
use rstest::rstest;
use serde_json::{Value, json};
use tower::ServiceExt as _;

const HOST: &str = "127.0.0.1:7460";
const ORIGIN: &str = "http://127.0.0.1:7460";

struct Server {
    router: Router,
    sessions: Arc<Sessions>,
}

impl Server {
    fn new() -> Self {
        let sessions = Arc::new(Sessions::new(|_| ()));
        let address: SocketAddr = HOST.parse().unwrap();
        let payments = Arc::new(AtomicU32::new(0));
        // It answers with the number of earlier payments.
        let pay = move |_body: String| {
            let earlier = payments.fetch_add(1, Relaxed);
            async move {
                tokio::task::yield_now().await;
                earlier.to_string()
            }
        };
        let api = Router::new().route("/api/secret", get(async || "secret")).route("/api/pay", post(pay));
        Self { router: router(address, Arc::clone(&sessions), api), sessions }
    }

    async fn ask(&self, path: &str, headers: &[(&str, &str)]) -> (StatusCode, String) {
        self.send(Request::get(path), headers, Body::empty()).await
    }

    async fn send(
        &self,
        request: http::request::Builder,
        headers: &[(&str, &str)],
        body: Body,
    ) -> (StatusCode, String) {
        let request = headers.iter().fold(request, |request, (name, value)| request.header(*name, *value));
        let response = self.router.clone().oneshot(request.body(body).unwrap()).await.unwrap();
        let policy = response.headers()["content-security-policy"].to_str().unwrap().to_owned();
        assert!(policy.starts_with("default-src 'none'; script-src 'self' 'sha256-"), "{policy}");
        assert!(!response.headers().contains_key("access-control-allow-origin"));
        let status = response.status();
        let bytes = to_bytes(response.into_body(), 10 << 20).await.unwrap();
        (status, String::from_utf8(bytes.to_vec()).unwrap())
    }

    async fn start_session(&self) -> String {
        let (_, session) = self.login(&self.sessions.key()).await;
        session["token"].as_str().unwrap().to_owned()
    }

    async fn pay(&self, token: &str, id: &str, body: Body) -> (StatusCode, String) {
        let headers = [("host", HOST), (TOKEN_HEADER, token), ("x-request-id", id)];
        self.send(Request::post("/api/pay"), &headers, body).await
    }

    async fn login(&self, key: &str) -> (StatusCode, Value) {
        let headers = [("host", HOST), ("origin", ORIGIN), ("content-type", "application/json")];
        let body = json!({ "key": key }).to_string().into();
        let (status, text) = self.send(Request::post("/api/session"), &headers, body).await;
        (status, serde_json::from_str(&text).unwrap())
    }
}

#[rstest]
#[case::no_host(&[], StatusCode::MISDIRECTED_REQUEST)]
#[case::rebound_host(&[("host", "evil.example:7460")], StatusCode::MISDIRECTED_REQUEST)]
#[case::other_port(&[("host", "127.0.0.1:7461")], StatusCode::MISDIRECTED_REQUEST)]
#[case::two_hosts(&[("host", HOST), ("host", "evil.example")], StatusCode::MISDIRECTED_REQUEST)]
#[case::other_page(&[("host", HOST), ("origin", "https://evil.example")], StatusCode::FORBIDDEN)]
#[case::sandboxed_page(&[("host", HOST), ("origin", "null")], StatusCode::FORBIDDEN)]
#[case::other_port_of_this_machine(&[("host", HOST), ("origin", "http://127.0.0.1:80")], StatusCode::FORBIDDEN)]
#[tokio::test]
async fn other_pages_and_hosts_are_refused(#[case] headers: &[(&str, &str)], #[case] expected: StatusCode) {
    let server = Server::new();
    let (_, session) = server.login(&server.sessions.key()).await;
    let token = session["token"].as_str().unwrap();
    for path in ["/", "/app.js", "/api/secret", "/api/session", "/nowhere"] {
        let headers = [headers, &[(TOKEN_HEADER, token)]].concat();
        let (status, text) = server.ask(path, &headers).await;
        assert_eq!(status, expected, "{path}");
        assert!(!text.contains("secret") && !text.contains("<html"), "{path}: {text}");
    }
}

#[tokio::test]
async fn a_repeated_request_is_carried_out_once() {
    let server = Server::new();
    let token = server.start_session().await;
    let pay = |id| server.pay(&token, id, Body::empty());
    let (first, meanwhile) = tokio::join!(pay("a"), pay("a"));
    assert_eq!((first.1.as_str(), meanwhile.1.as_str()), ("0", "0"));
    assert_eq!(pay("b").await.1, "1");
    assert_eq!(pay("a").await, (StatusCode::OK, "0".to_owned()));
}

#[tokio::test]
async fn a_request_outlasts_its_connection() {
    let server = Server::new();
    let token = server.start_session().await;
    let pay = |id| server.pay(&token, id, Body::empty());
    assert_eq!(pay("a").now_or_never(), None);
    assert_eq!(pay("b").await.1, "1");
    assert_eq!(pay("a").await.1, "0");
}

#[tokio::test]
async fn a_request_that_was_cut_short_is_carried_out_when_it_comes_whole() {
    let server = Server::new();
    let token = server.start_session().await;
    let chunks = stream::iter([Ok("half"), Err(std::io::Error::other("connection reset"))]);
    assert_eq!(server.pay(&token, "a", Body::from_stream(chunks)).await.0, StatusCode::BAD_REQUEST);
    assert_eq!(server.pay(&token, "a", Body::from("whole")).await, (StatusCode::OK, "0".to_owned()));
}

#[tokio::test]
async fn only_the_repetition_of_a_login_gets_its_session_again() {
    let server = Server::new();
    let body = json!({ "key": server.sessions.key() }).to_string();
    let login = async |id: &str| {
        let headers = [("host", HOST), ("content-type", "application/json"), ("x-request-id", id)];
        server.send(Request::post("/api/session"), &headers, body.clone().into()).await
    };
    let first = login("a").await;
    assert_eq!(first.0, StatusCode::OK);
    assert_eq!(login("a").await, first);
    assert_eq!(login("b").await.0, StatusCode::UNAUTHORIZED);
}

#[tokio::test]
async fn the_page_needs_no_session_and_its_data_does() {
    let server = Server::new();
    assert!(server.ask("/", &[("host", HOST)]).await.1.contains("<html"));
    for token in [None, Some(""), Some("wrong")] {
        let headers: Vec<_> =
            [("host", HOST)].into_iter().chain(token.map(|token| (TOKEN_HEADER, token))).collect();
        let (status, text) = server.ask("/api/secret", &headers).await;
        assert_eq!(status, StatusCode::UNAUTHORIZED, "{token:?}");
        assert!(text.contains("open the link"), "{text}");
    }
    let (_, session) = server.login(&server.sessions.key()).await;
    let token = session["token"].as_str().unwrap();
    let protocols = format!("any, session.{token}");
    for (name, value) in [(TOKEN_HEADER, token), ("sec-websocket-protocol", &protocols)] {
        let headers = [("host", HOST), ("origin", ORIGIN), (name, value)];
        assert_eq!(server.ask("/api/secret", &headers).await, (StatusCode::OK, "secret".to_owned()));
    }
}

#[tokio::test]
async fn a_link_works_once() {
    let server = Server::new();
    let key = server.sessions.key();
    assert_eq!(server.login("wrong").await.0, StatusCode::UNAUTHORIZED);
    assert_eq!(server.login(&key).await.0, StatusCode::OK);
    let (status, refused) = server.login(&key).await;
    assert_eq!(status, StatusCode::UNAUTHORIZED);
    assert!(refused["error"]["message"].as_str().unwrap().contains("used already"), "{refused}");
    assert_ne!(server.sessions.key(), key);
    assert_eq!(server.login(&server.sessions.key()).await.0, StatusCode::OK);
}
