use std::assert_matches;
use std::sync::{Arc, Mutex};

use iono_runtime::{Credentials, Secret};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpListener;

use super::*;

const DIGEST: &str = "sha256:aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa";
/// `user:pass` in a request header.
const BASIC: &str = "authorization: Basic dXNlcjpwYXNz";

/// A registry that responds to each request with the result of `answer`. Returns its address and all requests.
async fn registry(
    answer: impl Fn(&str, &str) -> String + Send + Sync + 'static,
) -> (String, Arc<Mutex<Vec<String>>>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let host = listener.local_addr().unwrap().to_string();
    let (asked, address) = (Arc::new(Mutex::new(Vec::new())), host.clone());
    let seen = Arc::clone(&asked);
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            let mut stream = BufReader::new(stream);
            let mut head = String::new();
            while !head.ends_with("\r\n\r\n") && stream.read_line(&mut head).await.unwrap() > 0 {}
            seen.lock().unwrap().push(head.clone());
            let text = answer(&head, &address);
            drop(stream.write_all(text.as_bytes()).await);
        }
    });
    (host, asked)
}

fn reply(status: &str, headers: &str, body: &str) -> String {
    format!("HTTP/1.1 {status}\r\nconnection: close\r\ncontent-length: {}\r\n{headers}\r\n{body}", body.len())
}

fn login(host: &str) -> Credentials {
    Credentials { host: host.to_owned(), username: Secret::new("user"), password: Secret::new("pass") }
}

/// Asks a registry that the owner has allowed.
async fn of(host: &str, login: Option<Credentials>) -> Result<DigestLookup, RuntimeError> {
    resolve_digest(&format!("{host}/me/app:1"), login.as_ref(), &BTreeSet::from([host.to_owned()])).await
}

#[tokio::test]
async fn private_registries_are_not_asked_unless_the_owner_allows_them() {
    let (host, asked) = registry(|_, _| reply("200 OK", "", "")).await;
    let refused = resolve_digest(&format!("{host}/me/app:1"), None, &BTreeSet::new()).await.unwrap_err();
    assert!(refused.to_string().contains("127.0.0.1 is on a private network"), "{refused}");
    for inside in ["localhost:5000", "10.0.0.1", "169.254.169.254:80"] {
        let refused =
            resolve_digest(&format!("{inside}/me/app:1"), None, &BTreeSet::new()).await.unwrap_err();
        assert_matches!(refused, RuntimeError::ImageUnavailable { .. }, "{inside}");
    }
    assert_eq!(asked.lock().unwrap().len(), 0);
}

#[tokio::test]
async fn a_token_is_fetched_with_the_login_and_shown() {
    let (host, asked) = registry(|head, host| {
        let found = format!("docker-content-digest: {DIGEST}\r\n");
        match head.split(' ').nth(1).unwrap() {
            path if path.starts_with("/token?") => reply("200 OK", "", r#"{"token":"t0"}"#),
            _ if head.contains("authorization: Bearer t0") => reply("200 OK", &found, ""),
            _ => reply(
                "401 Unauthorized",
                &format!("www-authenticate: Bearer realm=\"http://{host}/token\",service=\"s\"\r\n"),
                "",
            ),
        }
    })
    .await;
    assert_eq!(of(&host, Some(login(&host))).await, Ok(DigestLookup::Digest(DIGEST.to_owned())));
    let asked = asked.lock().unwrap().clone();
    assert_eq!(asked.len(), 3);
    assert!(asked[0].starts_with("HEAD /v2/me/app/manifests/1 ") && !asked[0].contains("authorization"));
    assert!(asked[1].starts_with("GET /token?scope=repository%3Ame%2Fapp%3Apull&service=s "), "{}", asked[1]);
    assert!(asked[1].contains(BASIC) && !asked[2].contains(BASIC));
}

#[tokio::test]
async fn a_refusal_carries_the_registrys_message() {
    let body = r#"{"errors":[{"code":"DENIED","message":"not for\nyou"}]}"#;
    let (host, asked) = registry(move |head, _| match head.starts_with("HEAD") {
        true => reply("403 Forbidden", "", ""),
        false => reply("403 Forbidden", "", body),
    })
    .await;
    let refused = of(&host, Some(login("other.example"))).await.unwrap_err();
    let RuntimeError::ImageUnavailable { image, reason } = refused else { panic!("{refused}") };
    assert_eq!(image, format!("{host}/me/app:1"));
    assert_eq!(reason, "the registry says 403 Forbidden: not foryou");
    assert!(!asked.lock().unwrap().concat().contains(BASIC), "the login of another registry");
}

#[tokio::test]
async fn inconclusive_answers_leave_the_digest_unknown() {
    for answer in [
        reply("500 Internal Server Error", "", ""),
        reply("429 Too Many Requests", "", ""),
        reply("200 OK", "docker-content-digest: sha256:../../x\r\n", ""),
        reply("200 OK", "", ""),
        "no HTTP at all\r\n\r\n".to_owned(),
        // No token server can be asked at an address that is not a URL.
        reply("401 Unauthorized", "www-authenticate: Bearer realm=\"nowhere\"\r\n", ""),
    ] {
        let shown = answer.clone();
        let (host, _) = registry(move |_, _| answer.clone()).await;
        assert_matches!(of(&host, None).await, Ok(DigestLookup::Unknown(_)), "{shown}");
    }
    assert_matches!(of("127.0.0.1:1", None).await, Ok(DigestLookup::Unknown(_)), "nobody there");
}

#[tokio::test]
async fn reading_a_huge_response_stops_early() {
    let (host, _) = registry(|head, _| match head.starts_with("HEAD") {
        true => reply("404 Not Found", "", ""),
        // Reading all of it would fail, since the connection is closed early.
        false => {
            format!("HTTP/1.1 404 Not Found\r\ncontent-length: 9000000000\r\n\r\n{}", "x".repeat(1 << 20))
        }
    })
    .await;
    let refused = of(&host, None).await.unwrap_err();
    assert!(refused.to_string().contains("404 Not Found"), "{refused}");
}

fn anonymous(image: String) -> Source {
    Source { image, login: None }
}

fn with_own_access(host: &str, mirror: &str) -> Registries {
    let own =
        OwnAccess { host: host.to_owned(), mirror: Some(format!("{mirror}/hub")), login: Some(login(host)) };
    Registries::new(["127.0.0.1".to_owned()].into(), vec![own])
}

#[tokio::test]
async fn own_login_and_mirror_serve_public_images_only() {
    let found = || reply("200 OK", &format!("docker-content-digest: {DIGEST}\r\n"), "");
    let (mirror, asked_of_mirror) = registry(move |_, _| found()).await;
    let (host, _) = registry(move |head, _| match head {
        _ if head.contains(BASIC) || head.contains("/public/") => found(),
        _ if head.contains("/limited/") => reply("429 Too Many Requests", "", ""),
        _ => reply("401 Unauthorized", "www-authenticate: Basic realm=\"r\"\r\n", ""),
    })
    .await;
    let registries = with_own_access(&host, &mirror);
    let own_sources = async |tenants: Source| {
        let found = registries.look_up(&tenants).await.ok()?;
        Some(registries.own_sources(&tenants, &found).await)
    };

    for refused in
        [format!("{host}/secret:1"), format!("{host}/secret@{DIGEST}"), format!("{mirror}/hub/secret:1")]
    {
        assert_eq!(own_sources(anonymous(refused)).await, None);
    }
    assert_eq!(own_sources(anonymous(format!("{host}/limited@{DIGEST}"))).await, Some(Vec::new()));
    let of_tenant = Source { image: format!("{host}/secret:1"), login: Some(login(&host)) };
    assert_eq!(own_sources(of_tenant).await, Some(Vec::new()));
    assert!(asked_of_mirror.lock().unwrap().is_empty());

    let expected = vec![
        anonymous(format!("{mirror}/hub/public@{DIGEST}")),
        Source { image: format!("{host}/public@{DIGEST}"), login: Some(login(&host)) },
    ];
    assert_eq!(own_sources(anonymous(format!("{host}/public:1"))).await, Some(expected.clone()));
    registries.avoid(&expected[0]);
    assert_eq!(own_sources(anonymous(format!("{host}/public:1"))).await, Some(expected[1..].to_vec()));
}

#[tokio::test]
async fn retry_after_holds_back_one_repository_and_login() {
    let (host, asked) = registry(|_, _| reply("429 Too Many Requests", "retry-after: 3600\r\n", "")).await;
    let registries = Registries::new([host.clone()].into(), Vec::new());
    let source = anonymous(format!("{host}/app:1"));
    for _ in 0..3 {
        assert_matches!(registries.look_up(&source).await, Ok(DigestLookup::Unknown(_)));
    }
    assert_eq!(asked.lock().unwrap().len(), 1);
    let waits = registries.check_wait(&source);
    assert_matches!(waits, Err(RuntimeError::RegistryUnavailable { retry_after: Some(_), .. }));
    assert_eq!(registries.check_wait(&anonymous(format!("{host}/other:1"))), Ok(()));
    assert_eq!(registries.check_wait(&Source { login: Some(login(&host)), ..source }), Ok(()));
}

#[test]
fn a_mirror_is_recognised_however_its_host_is_written() {
    for (image, is_below) in [
        ("cache.example/hub/app", true),
        ("CACHE.example.:443/hub/app", true),
        ("cache.example:0443/hub/app", true),
        ("cache.example:5000/hub/app", false),
        ("cache.example/hubble/app", false),
    ] {
        assert_eq!(Reference::of(image).is_below("cache.example/hub"), is_below, "{image}");
    }
}
