//! `iono serve`: leases, jobs and the market for programs, on the portal's server. The key of `iono` signs, so requests
//! need a token and share a spending limit.

mod bearer;
mod jobs;
mod leases;
mod spending;

use std::path::{Path, PathBuf};
use std::sync::Arc;

use axum::extract::{DefaultBodyLimit, State};
use axum::http::header;
use axum::routing::{MethodRouter, get};
use axum::{Json, Router, middleware};
use iono_client::token::Token;
use iono_client::{Client, ErrorContext as _, ErrorKind, Result, files};
use iono_jobs::JobStore;
use iono_portal::Sessions;
use serde::de::DeserializeOwned;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use self::bearer::BearerToken;
use self::spending::Spending;
use crate::listener::LocalListener;

const OPENAPI: &str = include_str!("rest/openapi.json");
const MAX_BODY_BYTES: usize = 32 << 20;

/// What the owner of a [`RestServer`] chooses.
pub struct RestSettings<'a> {
    /// The port, or 0 for any free one.
    pub port: u16,
    /// The symbol, number or address of the token that pays. Without one the client chooses.
    pub payment_token: Option<&'a str>,
    /// The most that all requests spend until the server ends, in whole tokens.
    pub limit: &'a str,
    /// The folder for the bearer token and for the files of jobs.
    pub folder: PathBuf,
    /// Where jobs keep their journals.
    pub jobs: JobStore,
}

/// The REST server, which has its port and does not answer yet.
pub struct RestServer {
    listener: LocalListener,
    token_file: PathBuf,
    bearer: BearerToken,
    server: Arc<Server>,
}

/// What all requests share.
struct Server {
    client: Client,
    token: Token,
    spending: Spending,
    store: JobStore,
    /// The folder in which each job has a folder for its files.
    files: PathBuf,
    failures: jobs::Failures,
    running_jobs: TaskTracker,
    stop: CancellationToken,
}

impl RestServer {
    /// Takes a port, and writes a bearer token if the folder has none.
    ///
    /// # Errors
    /// When the payment token is unknown, the limit is no amount, the folder cannot be written or the port is taken.
    pub async fn bind(client: Client, settings: RestSettings<'_>) -> Result<Self> {
        let tokens = client.tokens().await?;
        let token = client.pick_token(&tokens, settings.payment_token)?.clone();
        let spending = Spending::new(token.clone(), settings.limit)?;
        files::private_dir(&settings.folder)?;
        let token_file = settings.folder.join("token");
        let bearer = BearerToken::load_or_create(&token_file)?;
        let listener = LocalListener::bind(settings.port).await?;
        let server = Server {
            client,
            token,
            spending,
            store: settings.jobs,
            files: settings.folder,
            failures: jobs::Failures::default(),
            running_jobs: TaskTracker::new(),
            stop: CancellationToken::new(),
        };
        Ok(Self { listener, token_file, bearer, server: Arc::new(server) })
    }

    /// The URL with which all requests begin.
    pub fn url(&self) -> String {
        format!("http://{}/v1", self.listener.address)
    }

    /// The file with the token that requests need.
    pub fn token_file(&self) -> &Path {
        &self.token_file
    }

    /// Answers requests until `stop` ends. Then it stops the running jobs, and waits until their leases are closed.
    ///
    /// # Errors
    /// When the port fails.
    pub async fn serve(self, stop: impl Future<Output = ()>) -> Result<()> {
        let api = api(Arc::clone(&self.server), self.bearer);
        // No link is ever shown, so no browser gets a session.
        let sessions = Arc::new(Sessions::new(|_: &str| {}));
        tokio::select! {
            ended = self.listener.serve(sessions, api) => ended.or_fail(ErrorKind::Failed, "the server has ended")?,
            () = stop => {}
        }
        self.server.stop.cancel();
        self.server.running_jobs.close();
        self.server.running_jobs.wait().await;
        Ok(())
    }
}

fn api(server: Arc<Server>, bearer: BearerToken) -> Router {
    let mut router = Router::new();
    for (path, methods) in routes() {
        router = router.route(path, methods);
    }
    router
        .route_layer(middleware::from_fn_with_state(bearer, bearer::authorise))
        .route("/v1/openapi.json", get(([(header::CONTENT_TYPE, "application/json")], OPENAPI)))
        .layer(DefaultBodyLimit::max(MAX_BODY_BYTES))
        .with_state(server)
}

/// The requests that need the bearer token.
fn routes() -> [(&'static str, MethodRouter<Arc<Server>>); 11] {
    [
        ("/v1/market", get(leases::market)),
        ("/v1/spending", get(async |State(server): State<Arc<Server>>| Json(server.spending.view()))),
        ("/v1/leases", get(leases::list).post(leases::deploy)),
        ("/v1/leases/{lease}", get(leases::status).delete(leases::close)),
        ("/v1/leases/{lease}/stats", get(leases::stats)),
        ("/v1/leases/{lease}/logs", get(leases::logs)),
        ("/v1/jobs", get(jobs::list).post(jobs::start)),
        ("/v1/jobs/{job}", get(jobs::show).delete(jobs::cancel)),
        ("/v1/jobs/{job}/logs/{task}", get(jobs::log)),
        ("/v1/jobs/{job}/outputs", get(jobs::outputs)),
        ("/v1/jobs/{job}/outputs/{*path}", get(jobs::output)),
    ]
}

/// Reads a body of any content type, since curl sends another one unless it is told.
fn parse<T: DeserializeOwned>(body: &[u8]) -> Result<T> {
    let json = body.strip_prefix("\u{feff}".as_bytes()).unwrap_or(body);
    serde_json::from_slice(json).or_hint(
        ErrorKind::Usage,
        "the request cannot be read",
        "send JSON in UTF-8, as /v1/openapi.json says",
    )
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;

    #[test]
    fn the_description_has_all_paths_and_fields() {
        let document: Value = serde_json::from_str(OPENAPI).unwrap();
        let keys = |value: &Value| {
            value.as_object().unwrap().keys().cloned().collect::<std::collections::BTreeSet<_>>()
        };
        assert_eq!(keys(&document["paths"]), routes().map(|(path, _)| path.replace('*', "")).into());
        // The message about an unknown field lists the known ones.
        let unknown = br#"{"?": 0}"#;
        let refusals = [
            ("JobRequest", parse::<jobs::JobRequest>(unknown).err()),
            ("LeaseRequest", parse::<leases::LeaseRequest>(unknown).err()),
        ];
        for (schema, refusal) in refusals {
            let fields = refusal.unwrap().message.split('`').skip(3).step_by(2).map(str::to_owned).collect();
            assert_eq!(keys(&document["components"]["schemas"][schema]["properties"]), fields);
        }
    }
}
