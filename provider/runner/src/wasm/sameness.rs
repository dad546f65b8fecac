//! Every node sends its own copy of an outbound write, such as a POST, and may retry it. All these copies need the same
//! idempotency key. So this module removes what differs between them before they are hashed: a node's own secrets in
//! the URL, and the parts of a body that are chosen anew for each attempt.

use std::cmp::Reverse;

use blake3::{Hash, Hasher};
use http::{HeaderMap, header};
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

/// Shortest secret that is replaced by its name in a URL. A shorter secret could be part of a URL by chance, and at one
/// node only.
const MIN_SECRET_BYTES: usize = 8;
/// The signs that stay unescaped in JavaScript's `encodeURIComponent` and `URLSearchParams`, and in Python's
/// `urlencode` and `quote`.
const UNESCAPED_SIGNS: [&[u8]; 4] = [b"-_.!~*'()", b"-_.*", b"-_.~", b"-_.~/"];

/// A node's secrets as a URL may have them. The longest is first, since one secret can be part of another.
pub(super) struct SecretNames(Vec<Spelling>);

struct Spelling {
    text: String,
    name: String,
}

impl SecretNames {
    /// Takes the name and the value of each secret.
    pub(super) fn new(secrets: &[(String, String)]) -> Self {
        let mut spellings = Vec::new();
        for (name, value) in secrets.iter().filter(|(_, value)| value.len() >= MIN_SECRET_BYTES) {
            let mut texts = vec![value.clone()];
            texts.extend(UNESCAPED_SIGNS.map(|signs| escape(value, signs)));
            texts.dedup();
            spellings.extend(texts.into_iter().map(|text| Spelling { text, name: name.clone() }));
        }
        spellings.sort_by_key(|spelling| Reverse(spelling.text.len()));
        Self(spellings)
    }

    /// The URL with each secret replaced by its name.
    pub(super) fn put_into(&self, url: String) -> String {
        self.0.iter().fold(url, |url, spelling| url.replace(&spelling.text, &spelling.name))
    }
}

fn escape(text: &str, unescaped_signs: &[u8]) -> String {
    let mut escaped = String::new();
    for byte in text.bytes() {
        if byte.is_ascii_alphanumeric() || unescaped_signs.contains(&byte) {
            escaped.push(byte.into());
        } else {
            escaped.push('%');
            escaped.push_str(&hex::encode_upper([byte]));
        }
    }
    escaped
}

/// A hash of a body. It leaves out the boundaries of a form and the ids of JSON-RPC.
pub(super) fn body_hash(headers: &HeaderMap, body: &[u8]) -> Hash {
    if let Some(requests) = rpc_without_ids(body) {
        return blake3::hash(&requests);
    }
    let Some(delimiter) = form_delimiter(headers) else { return blake3::hash(body) };
    let mut hasher = Hasher::new();
    for line in body.split_inclusive(|byte| *byte == b'\n') {
        hasher.update(line.strip_prefix(delimiter.as_bytes()).unwrap_or(line));
    }
    hasher.finalize()
}

/// A request of JSON-RPC. Its values stay text, since parsing would round two large amounts to one number.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct RpcRequest<'a> {
    jsonrpc: RpcVersion,
    method: &'a str,
    #[serde(borrow)]
    params: Option<&'a RawValue>,
    #[serde(rename = "id", skip_serializing)]
    _id: IgnoredAny,
}

#[derive(Serialize, Deserialize)]
enum RpcVersion {
    #[serde(rename = "2.0")]
    Second,
}

/// A body without its ids; `None` unless the body is a request of JSON-RPC, or a batch of them.
fn rpc_without_ids(body: &[u8]) -> Option<Vec<u8>> {
    let requests: Vec<RpcRequest<'_>> = match serde_json::from_slice(body) {
        Ok(batch) => batch,
        Err(_) => vec![serde_json::from_slice(body).ok()?],
    };
    serde_json::to_vec(&requests).ok()
}

fn form_delimiter(headers: &HeaderMap) -> Option<String> {
    let content_type = headers.get(header::CONTENT_TYPE)?.to_str().ok()?;
    let boundary =
        content_type.split(';').find_map(|parameter| parameter.trim().strip_prefix("boundary="))?;
    Some(format!("--{}", boundary.trim_matches('"')))
}
