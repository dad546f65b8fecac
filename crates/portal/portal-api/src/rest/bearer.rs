//! The token that shows a request to come from the owner of the machine's key.

use std::path::Path;

use alloy::primitives::{B256, keccak256};
use axum::extract::{Request, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};
use iono_client::{Error, ErrorKind, Result};

use crate::handler_error::error_response;

const MIN_TOKEN_BYTES: usize = 16;

/// The token that requests need. Only the token's hash is compared, so that the time of a comparison tells nothing
/// about the token.
#[derive(Clone, Copy)]
pub(super) struct BearerToken {
    hash: B256,
}

pub(super) fn random_token() -> String {
    format!("{:x}", B256::from(rand::random::<[u8; 32]>()))
}

impl BearerToken {
    pub(super) fn new(token: &str) -> Self {
        Self { hash: keccak256(token) }
    }

    /// Reads the token from a file, which gets a random one if it is missing.
    pub(super) fn load_or_create(file: &Path) -> Result<Self> {
        if !file.exists() {
            iono_private_files::write_private(file, format!("{}\n", random_token()).as_bytes())?;
        }
        let text = iono_private_files::read_text(file, ErrorKind::Setup)?;
        let token = text.trim();
        if token.len() < MIN_TOKEN_BYTES {
            let why = format!("the token in {} has fewer than {MIN_TOKEN_BYTES} characters", file.display());
            return Err(Error::new(ErrorKind::Setup, why).hint("delete the file to get a random one"));
        }
        Ok(Self::new(token))
    }

    fn is_in(self, headers: &HeaderMap) -> bool {
        let value = headers.get(header::AUTHORIZATION).and_then(|value| value.to_str().ok());
        let Some((scheme, token)) = value.and_then(|value| value.split_once(' ')) else { return false };
        scheme.eq_ignore_ascii_case("bearer") && keccak256(token.trim()) == self.hash
    }
}

pub(super) async fn authorise(State(token): State<BearerToken>, request: Request, next: Next) -> Response {
    if token.is_in(request.headers()) {
        return next.run(request).await;
    }
    let error = Error::new(ErrorKind::Setup, "the token is missing or wrong")
        .hint("send `Authorization: Bearer` with that of IONO_HOME/serve/token");
    let challenge = [(header::WWW_AUTHENTICATE, "Bearer")];
    (challenge, error_response(StatusCode::UNAUTHORIZED, error)).into_response()
}
