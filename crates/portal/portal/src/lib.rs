//! The local web server's security: only the page that it serves itself may use it. See `docs/guides/portal.md`.

mod assets;
mod guard;
mod repeats;
mod sessions;

use std::net::SocketAddr;
use std::sync::Arc;

use axum::extract::State;
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use axum::{Json, Router, middleware};
use http::StatusCode;
use iono_http::ErrorResponse;
use serde::{Deserialize, Serialize};
use serde_json::json;
pub use sessions::Sessions;

/// The header with the token of a session.
pub const TOKEN_HEADER: &str = "x-session";

#[derive(Deserialize)]
struct Login {
    key: String,
}

#[derive(Serialize)]
struct Session {
    token: String,
}

/// Serves the page at `address` together with `api`, whose paths begin with `/api/` and need a session.
pub fn router(address: SocketAddr, sessions: Arc<Sessions>, api: Router) -> Router {
    let guard = Arc::new(guard::Guard::new(address, Arc::clone(&sessions)));
    // `once` answers a repeated request from the record of its first attempt, and keeps a limited number of records.
    // Anybody can try a login, so logins have records of their own and cannot push out those of payments.
    let once =
        || middleware::from_fn_with_state(Arc::new(repeats::Records::default()), repeats::carry_out_once);
    Router::new()
        .merge(api.layer(once()))
        .route("/api/session", post(login).with_state(sessions).route_layer(once()))
        .merge(
            assets::FILES.iter().fold(Router::new(), |router, file| {
                router.route(file.path, get(|| async { file.response() }))
            }),
        )
        .layer(middleware::from_fn_with_state(guard, guard::check))
}

/// Exchanges the key of a link for a token.
async fn login(State(sessions): State<Arc<Sessions>>, Json(login): Json<Login>) -> Response {
    match sessions.start(&login.key) {
        Some(token) => Json(Session { token }).into_response(),
        None => refuse(
            StatusCode::UNAUTHORIZED,
            "this link was used already; `iono portal` has printed a new one",
        ),
    }
}

/// An error in the form that all paths under `/api/` have.
fn refuse(status: StatusCode, message: &str) -> Response {
    ErrorResponse::json(status, &json!({ "error": { "code": "session", "message": message } }))
        .into_response()
}
