//! The tracing span around each request about a vault.

use alloy_primitives::B256;
use axum::Router;
use axum::extract::Request;
use axum::middleware::{Next, from_fn};
use axum::response::Response;
use tracing::Instrument as _;

#[cfg(test)]
mod tests;

/// Has each request below `/v1/vaults/ID` handled in a span `vault`, so that `RUST_LOG='[vault{id=ID}]=debug'` shows
/// one vault's requests.
pub fn with_vault_spans(routes: Router) -> Router {
    routes.layer(from_fn(run_in_span))
}

async fn run_in_span(request: Request, next: Next) -> Response {
    let Some(id) = vault_in(request.uri().path()) else { return next.run(request).await };
    let span = tracing::info_span!("vault", %id);
    next.run(request).instrument(span).await
}

/// The id of the vault that a request's path names.
fn vault_in(path: &str) -> Option<B256> {
    // The id is parsed, since anybody can send a request and must not get a text of their choice into the log.
    path.strip_prefix("/v1/vaults/")?.split('/').next()?.parse().ok()
}
