//! Routes of the lease API, with the rate limit per address, timeouts, and errors for unknown paths and methods.

use std::sync::Arc;

use axum::Router;
use axum::extract::{Request, State};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::{IntoResponse as _, Response};
use axum::routing::{delete, get, post, put};
use http::StatusCode;

use crate::guard::Shared;
use crate::handlers::{
    accesses, blobs, challenge, files, functions, gpu_check, network, replicas, round, volumes,
};
use crate::peer::Peer;
use crate::{ApiError, handlers, openapi};

/// All routes below `/v1`.
pub(crate) fn router(shared: Arc<Shared>) -> Router {
    let with_timeout = Router::new()
        .route("/v1/openapi.json", get(async || openapi::document()))
        .route("/v1/provider", get(handlers::provider))
        .route("/v1/provider/earnings", get(handlers::earnings))
        .route("/v1/orders/{order}/bid", get(handlers::bid))
        .route("/v1/leases/{lease}/manifest", put(handlers::put_manifest).get(handlers::get_manifest))
        .route("/v1/leases/{lease}/status", get(handlers::status))
        .route("/v1/leases/{lease}/logs", get(handlers::logs))
        .route("/v1/leases/{lease}/events", get(handlers::events))
        .route("/v1/leases/{lease}/accesses", get(accesses::accesses))
        .route("/v1/leases/{lease}/shell", get(handlers::shell))
        .route("/v1/leases/{lease}/logs/unfinished", get(replicas::unfinished_lines))
        .route("/v1/leases/{lease}/forward", get(replicas::forward))
        .route("/v1/leases/{lease}/stats", get(replicas::stats))
        .route(
            "/v1/leases/{lease}/network",
            put(network::join_network).get(network::network).delete(network::leave_network),
        )
        .route("/v1/leases/{lease}/volumes", delete(files::delete_volumes))
        .route("/v1/leases/{lease}/quote", post(handlers::quote))
        .route("/v1/heartbeats", post(challenge::heartbeat))
        .route("/v1/challenges/{slot}", get(challenge::challenge))
        .route("/v1/challenges/{slot}/secrets/{operator}", put(challenge::put_secret))
        .route("/v1/challenges/{slot}/answers/{operator}", post(challenge::answer))
        .route("/v1/challenges/{slot}/rounds/{operator}", post(round::join_round))
        .route(
            "/v1/challenges/{slot}/rounds/{operator}/{round}",
            post(round::ask_round).get(round::round_work),
        )
        .route("/v1/challenges/{slot}/rounds/{operator}/{round}/{part}", get(round::part_proof))
        .route("/v1/challenges/{slot}/transfer/{operator}", put(challenge::upload).get(challenge::download))
        .route("/v1/gpu-checks/{slot}/seats/{operator}", put(gpu_check::join_gpu_check))
        .route("/v1/gpu-checks/{slot}/work/{operator}", post(gpu_check::gpu_work))
        .route("/v1/gpu-checks/{slot}/openings/{operator}", post(gpu_check::gpu_opening))
        .layer(from_fn_with_state(Arc::clone(&shared), limit_time));
    let without_timeout = Router::new()
        .route("/v1/leases/{lease}/restart", post(handlers::restart))
        .route("/v1/leases/{lease}/files", put(files::copy_in).get(files::copy_out))
        .route("/v1/leases/{lease}/uploads", put(files::upload_file).get(files::upload_state))
        .route("/v1/leases/{lease}/blobs", put(blobs::put_blob).get(blobs::blob_states))
        .route("/v1/leases/{lease}/blobs/unpack", post(blobs::copy_in_blob))
        .route("/v1/leases/{lease}/snapshot", post(volumes::snapshot))
        .route("/v1/leases/{lease}/restore", put(volumes::restore_volume).post(volumes::finish_restore))
        .route("/v1/leases/{lease}/downloads", post(files::download));
    with_timeout
        .merge(without_timeout)
        .fallback(async || ApiError::not_found("there is no such path", "see /v1/openapi.json"))
        .method_not_allowed_fallback(async || {
            let message = "this path does not take that method";
            ApiError::new(
                StatusCode::METHOD_NOT_ALLOWED,
                "method_not_allowed",
                message,
                "see /v1/openapi.json",
            )
        })
        .layer(from_fn_with_state(Arc::clone(&shared), limit_rate))
        // The nodes of a function exchange thousands of messages a second. So this route comes after the rate limit per
        // address, and the `FunctionService` applies limits of its own.
        .route("/v1/functions/{version}/{operation}", post(functions::answer))
        .with_state(shared)
}

async fn limit_time(State(shared): State<Arc<Shared>>, request: Request, next: Next) -> Response {
    match tokio::time::timeout(shared.limits.request_timeout, next.run(request)).await {
        Ok(response) => response,
        Err(_) => timed_out().into_response(),
    }
}

async fn limit_rate(State(shared): State<Arc<Shared>>, request: Request, next: Next) -> Response {
    let address = request.extensions().get::<Peer>().map(|peer| peer.address().ip());
    match address.map_or(Ok(()), |address| shared.limiter.check_address(address)) {
        Ok(()) => next.run(request).await,
        Err(error) => error.into_response(),
    }
}

/// The response when a request takes too long.
fn timed_out() -> ApiError {
    let message = "the provider did not finish in time; what was begun may still go on";
    ApiError::new(StatusCode::GATEWAY_TIMEOUT, "timeout", message, "ask for the status before trying again")
}
