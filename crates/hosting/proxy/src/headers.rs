//! Headers of proxied requests: the host, hop-by-hop fields (RFC 9110, 7.6.1), and the forwarded fields that
//! describe the client.

use std::net::IpAddr;

use http::header::{self, HeaderMap, HeaderName, HeaderValue};
use http::uri::PathAndQuery;
use http::{Request, Uri, Version, request};

/// Normalises a host name for lookups: lower case, no final dot.
pub fn host_key(host: &str) -> String {
    host.trim_end_matches('.').to_ascii_lowercase()
}

/// The host that a request is for.
///
/// # Errors
/// An error message for the client when there is no host, more than one, or an invalid one.
pub fn host_of<B>(request: &Request<B>) -> Result<String, &'static str> {
    let text = authority(request.uri(), request.headers())?;
    let host = match text.rsplit_once(':') {
        Some((host, port)) if !port.is_empty() && port.bytes().all(|b| b.is_ascii_digit()) => host,
        _ => text,
    };
    let valid = |b: u8| b.is_ascii_alphanumeric() || b == b'-' || b == b'.' || b == b'_';
    if host.is_empty() || host.len() > 253 || !host.bytes().all(valid) {
        return Err("the Host header is no host name");
    }
    Ok(host_key(host))
}

/// The host as the client sent it, with its port if there is one.
///
/// # Errors
/// As [`host_of`].
fn authority<'a>(uri: &'a Uri, headers: &'a HeaderMap) -> Result<&'a str, &'static str> {
    let mut fields = headers.get_all(header::HOST).iter();
    let field = fields.next();
    if fields.next().is_some() {
        return Err("more than one Host header");
    }
    let named =
        field.map(|value| value.to_str().map_err(|_| "the Host header is no host name")).transpose()?;
    // In absolute form the target takes precedence over the field (RFC 9112, 3.2.2). Only attackers send different
    // ones.
    match (uri.authority().map(http::uri::Authority::as_str), named) {
        (Some(target), Some(field)) if !target.eq_ignore_ascii_case(field) => {
            Err("the Host header differs from the request's target")
        }
        (Some(text), _) | (None, Some(text)) => Ok(text),
        (None, None) => Err("no Host header"),
    }
}

/// Whether a request is gRPC, which needs HTTP/2 and trailers end to end. `grpc-web` does not.
pub fn is_grpc(version: Version, headers: &HeaderMap) -> bool {
    if version != Version::HTTP_2 {
        return false;
    }
    let kind = headers.get(header::CONTENT_TYPE).map(HeaderValue::as_bytes).unwrap_or_default();
    let rest = kind.strip_prefix(b"application/grpc");
    rest.is_some_and(|rest| matches!(rest.first(), None | Some(b'+' | b';' | b' ')))
}

/// Joins cookie fields into one. HTTP/2 may split them (RFC 9113, 8.2.3), HTTP/1.1 allows only one.
fn join_cookies(headers: &mut HeaderMap) {
    let fields: Vec<&[u8]> = headers.get_all(header::COOKIE).iter().map(HeaderValue::as_bytes).collect();
    if fields.len() > 1
        && let Ok(joined) = HeaderValue::from_bytes(&fields.join(&b"; "[..]))
    {
        headers.insert(header::COOKIE, joined);
    }
}

fn is_hop_by_hop(name: &HeaderName) -> bool {
    matches!(
        name.as_str(),
        "connection" | "keep-alive" | "proxy-connection" | "te" | "transfer-encoding" | "upgrade"
    )
}

/// Removes headers that concern only one connection.
pub fn strip_hop_by_hop(headers: &mut HeaderMap) {
    // Most messages have at most one of them, and a pass over the names is faster than a lookup of each.
    while let Some(name) = headers.keys().find(|name| is_hop_by_hop(name)).cloned() {
        if name == header::CONNECTION {
            for listed in listed_in_connection(headers) {
                headers.remove(listed);
            }
        }
        headers.remove(name);
    }
}

/// The further headers that `Connection` declares to concern only one connection.
fn listed_in_connection(headers: &HeaderMap) -> Vec<HeaderName> {
    let is_option =
        |text: &[u8]| text.eq_ignore_ascii_case(b"keep-alive") || text.eq_ignore_ascii_case(b"close");
    headers
        .get_all(header::CONNECTION)
        .iter()
        // Nearly every value is one of these words, and need not be split.
        .filter(|value| !is_option(value.as_bytes()))
        .filter_map(|value| value.to_str().ok())
        .flat_map(|value| value.split(',').map(str::trim))
        .filter(|name| !is_option(name.as_bytes()))
        .filter_map(|name| HeaderName::from_bytes(name.as_bytes()).ok())
        // A client must not be able to remove the fields that give the body's length and the host.
        .filter(|name| *name != header::CONTENT_LENGTH && *name != header::HOST)
        .collect()
}

/// The protocol that the client wants to upgrade to, if any (RFC 9110, 7.8).
pub fn upgrade_of(headers: &HeaderMap) -> Option<HeaderValue> {
    let asks = headers
        .get_all(header::CONNECTION)
        .iter()
        .filter_map(|value| value.to_str().ok())
        .flat_map(|value| value.split(','))
        .any(|name| name.trim().eq_ignore_ascii_case("upgrade"));
    if asks { headers.get(header::UPGRADE).cloned() } else { None }
}

const FORWARDED_FOR: HeaderName = HeaderName::from_static("x-forwarded-for");
const FORWARDED_HOST: HeaderName = HeaderName::from_static("x-forwarded-host");
const FORWARDED_PORT: HeaderName = HeaderName::from_static("x-forwarded-port");
const FORWARDED_PROTO: HeaderName = HeaderName::from_static("x-forwarded-proto");
const REAL_IP: HeaderName = HeaderName::from_static("x-real-ip");

/// The `X-Forwarded-*` header values of one connection's requests.
#[derive(Debug)]
pub struct Forwarded {
    client: HeaderValue,
    scheme: HeaderValue,
    default_port: HeaderValue,
}

impl Forwarded {
    pub(crate) fn new(client: IpAddr, tls: bool) -> Self {
        let client = client.to_canonical().to_string();
        let (scheme, port) = if tls { ("https", "443") } else { ("http", "80") };
        Self {
            client: HeaderValue::from_str(&client).expect("an address is visible ASCII"),
            scheme: HeaderValue::from_static(scheme),
            default_port: HeaderValue::from_static(port),
        }
    }

    /// Sets the client's address and the requested host and port. Values sent by the client are removed, since
    /// this router is the first hop.
    fn set(&self, uri: &Uri, headers: &mut HeaderMap) {
        headers.reserve(5);
        headers.remove(header::FORWARDED);
        let named = headers.get(header::HOST).cloned();
        let requested_host = named.or_else(|| HeaderValue::from_str(uri.authority()?.as_str()).ok());
        let port = requested_host.as_ref().and_then(|requested_host| {
            let colon = requested_host.as_bytes().iter().rposition(|byte| *byte == b':')?;
            HeaderValue::from_bytes(&requested_host.as_bytes()[colon + 1..]).ok()
        });
        headers.insert(FORWARDED_FOR, self.client.clone());
        headers.insert(REAL_IP, self.client.clone());
        headers.insert(FORWARDED_PORT, port.unwrap_or_else(|| self.default_port.clone()));
        headers.insert(FORWARDED_PROTO, self.scheme.clone());
        match requested_host {
            Some(requested_host) => _ = headers.insert(FORWARDED_HOST, requested_host),
            None => _ = headers.remove(FORWARDED_HOST),
        }
    }
}

/// Replaces the headers that concern the client's connection by those for the replica's. Without `forwarded`, the
/// client's own `X-Forwarded-*` headers are passed on.
pub fn prepare_for_replica(
    head: &mut request::Parts,
    forwarded: Option<&Forwarded>,
    upgrade: Option<HeaderValue>,
) {
    strip_hop_by_hop(&mut head.headers);
    join_cookies(&mut head.headers);
    if let Some(forwarded) = forwarded {
        forwarded.set(&head.uri, &mut head.headers);
    }
    if let Some(protocol) = upgrade {
        head.headers.insert(header::CONNECTION, HeaderValue::from_static("upgrade"));
        head.headers.insert(header::UPGRADE, protocol);
    }
}

/// The URI for the request to a replica. With HTTP/2 it contains the host.
///
/// # Errors
/// When `host` is no authority of a URI.
pub fn replica_uri(uri: &Uri, host: Option<&HeaderValue>) -> Result<Uri, http::Error> {
    let path = uri.path_and_query().cloned().unwrap_or_else(|| PathAndQuery::from_static("/"));
    match host {
        None => Ok(path.into()),
        Some(host) => Uri::builder().scheme("http").authority(host.as_bytes()).path_and_query(path).build(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rstest::rstest;

    #[rstest]
    #[case("/", &["App.Example."], Ok("app.example"))]
    #[case("/", &["app.example:8080"], Ok("app.example"))]
    #[case("http://app.example/x", &["app.example"], Ok("app.example"))]
    #[case("http://app.example/x", &["other.example"], Err(()))]
    #[case("/", &["a.example", "b.example"], Err(()))]
    #[case("/", &[], Err(()))]
    #[case("/", &["a b"], Err(()))]
    #[case("/", &["../x"], Err(()))]
    #[case("/", &[":80"], Err(()))]
    fn finds_the_host(#[case] uri: &str, #[case] fields: &[&str], #[case] expected: Result<&str, ()>) {
        let mut request = Request::builder().uri(uri);
        for field in fields {
            request = request.header("host", *field);
        }
        let host = host_of(&request.body(()).unwrap());
        assert_eq!(host.as_deref().map_err(|_| ()), expected);
    }

    #[test]
    fn strips_what_concerns_one_connection() {
        let mut headers = HeaderMap::new();
        for (name, value) in [
            ("keep-alive", "timeout=5"),
            ("connection", "Keep-Alive"),
            ("connection", "close, x-secret, content-length"),
            ("proxy-connection", "close"),
            ("transfer-encoding", "chunked"),
            ("x-secret", "1"),
            ("content-length", "5"),
            ("te", "trailers"),
            ("upgrade", "h2c"),
            ("x-kept", "1"),
        ] {
            headers.append(name, HeaderValue::from_static(value));
        }
        strip_hop_by_hop(&mut headers);
        let mut left: Vec<_> = headers.keys().map(HeaderName::as_str).collect();
        left.sort_unstable();
        assert_eq!(left, ["content-length", "x-kept"]);
    }

    #[test]
    fn replaces_forwarded_headers_of_the_client() {
        let mut headers = HeaderMap::new();
        headers.append("x-forwarded-for", HeaderValue::from_static("1.1.1.1"));
        headers.append("x-forwarded-for", HeaderValue::from_static("2.2.2.2"));
        Forwarded::new([9, 9, 9, 9].into(), true).set(&Uri::from_static("https://a.example/"), &mut headers);
        assert_eq!(headers.get_all("x-forwarded-for").iter().count(), 1);
        assert_eq!(headers["x-forwarded-for"], "9.9.9.9");
        assert_eq!(headers["x-forwarded-proto"], "https");
        assert_eq!(
            (&headers["x-forwarded-host"], &headers["x-forwarded-port"]),
            (&"a.example".parse().unwrap(), &"443".parse().unwrap())
        );
        headers.insert("host", HeaderValue::from_static("A.example:8080"));
        Forwarded::new([9, 9, 9, 9].into(), false).set(&Uri::from_static("/"), &mut headers);
        assert_eq!(
            (&headers["x-forwarded-host"], &headers["x-forwarded-port"]),
            (&"A.example:8080".parse().unwrap(), &"8080".parse().unwrap())
        );
    }

    #[test]
    fn cookies_arrive_as_one_field() {
        let mut headers = HeaderMap::new();
        join_cookies(&mut headers);
        assert!(headers.is_empty());
        for cookie in ["a=1", "b=2; c=3"] {
            headers.append("cookie", HeaderValue::from_static(cookie));
        }
        join_cookies(&mut headers);
        assert_eq!(headers.get_all("cookie").iter().collect::<Vec<_>>(), ["a=1; b=2; c=3"]);
    }
}
