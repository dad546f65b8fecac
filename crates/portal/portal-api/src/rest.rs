//! `iono serve`: the operations of `iono-operations` over HTTP. The key of `iono` signs, so requests need a token.

mod answer;
mod api;
mod bearer;
mod description;
mod input;
mod repeats;
mod routes;

use std::path::{Path, PathBuf};
use std::sync::Arc;

use axum::http::{StatusCode, header};
use axum::routing::get;
use axum::{Router, middleware};
use iono_client::{Error, ErrorKind, Result};
use iono_operations::Operations;
use iono_portal::Sessions;

pub(crate) use self::api::{Account, Route};
use self::bearer::BearerToken;
use self::repeats::Repeats;
use crate::handler_error::error_response;
use crate::listener::LocalListener;

/// Where the bearer token of a [`RestServer`] is.
pub enum TokenPlace {
    /// In this file, so that it stays the same after a restart.
    File(PathBuf),
    /// Only here, for the program that has started the server.
    Memory(String),
}

impl TokenPlace {
    /// The file in a server's folder. It gets a random token if it is missing.
    pub fn in_folder(folder: &Path) -> Self {
        Self::File(folder.join("token"))
    }

    /// A new random token.
    pub fn random() -> Self {
        Self::Memory(bearer::random_token())
    }
}

/// The REST server, which has its port and does not answer yet.
pub struct RestServer {
    listener: LocalListener,
    bearer: BearerToken,
    repeats: Arc<Repeats>,
    operations: Arc<Operations>,
}

impl RestServer {
    /// Takes a port, or any free one for 0. `folder` keeps the answers to requests that may be repeated.
    ///
    /// # Errors
    /// When the folder or the token's file cannot be written, or the port is taken.
    pub async fn bind(
        operations: Arc<Operations>,
        port: u16,
        token: &TokenPlace,
        folder: &Path,
    ) -> Result<Self> {
        let bearer = match token {
            TokenPlace::File(file) => BearerToken::load_or_create(file)?,
            TokenPlace::Memory(token) => BearerToken::new(token),
        };
        let repeats = Arc::new(Repeats::open(folder.join("answers"))?);
        Ok(Self { listener: LocalListener::bind(port).await?, bearer, repeats, operations })
    }

    /// The URL with which all requests begin.
    pub fn url(&self) -> String {
        format!("http://{}/v1", self.listener.address)
    }

    /// Answers requests until the future is dropped. [`Operations::end`] has to follow.
    pub async fn serve(self) {
        let router = router(&self.operations, &self.repeats, self.bearer);
        // No link is ever shown, so no browser gets a session.
        let sessions = Arc::new(Sessions::new(|_: &str| {}));
        tokio::join!(self.listener.serve(sessions, router), self.repeats.prune_regularly());
    }
}

fn router(operations: &Arc<Operations>, repeats: &Arc<Repeats>, bearer: BearerToken) -> Router {
    let api = routes::all();
    let description = ([(header::CONTENT_TYPE, "application/json")], api.description().to_string());
    let refuse = |status, kind, why: &str| {
        error_response(status, Error::new(kind, why).hint("/v1/openapi.json has all"))
    };
    api.into_router(operations, repeats)
        .route_layer(middleware::from_fn_with_state(bearer, bearer::authorise))
        .route("/v1/openapi.json", get(description))
        .method_not_allowed_fallback(async move || {
            refuse(StatusCode::METHOD_NOT_ALLOWED, ErrorKind::Usage, "this path takes other methods")
        })
        .fallback(async move || {
            refuse(StatusCode::NOT_FOUND, ErrorKind::NotFound, "no request has this path")
        })
}

/// The requests that change nothing. The portal answers some of them too.
pub(crate) fn reads() -> impl Iterator<Item = Route> {
    routes::all().into_reads()
}

/// The OpenAPI document of all requests.
#[cfg(test)]
pub(crate) fn description() -> serde_json::Value {
    routes::all().description()
}

#[cfg(test)]
mod tests {
    use super::*;

    const FILE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../sdk/openapi.json");

    #[test]
    fn the_committed_description_is_that_of_the_routes() {
        let generated = format!("{:#}\n", description());
        if std::env::var_os("WRITE_SCHEMAS").is_some() {
            std::fs::write(FILE, &generated).unwrap();
        }
        assert!(
            std::fs::read_to_string(FILE).unwrap() == generated,
            "the requests have changed: run `tools/sdk`"
        );
    }

    /// `schemars` numbers the second of two types with one name, and clients would get that number as a type's name.
    #[test]
    fn no_two_types_have_one_name() {
        let description = description();
        let names = description["components"]["schemas"].as_object().unwrap().keys();
        let numbered: Vec<_> =
            names.filter(|name| name.ends_with(|last: char| last.is_ascii_digit())).collect();
        assert!(numbered.is_empty(), "{numbered:?}");
    }
}
