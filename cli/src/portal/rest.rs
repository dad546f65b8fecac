//! `iono serve`: leases, jobs and the market for programs, on the portal's server. The key of `iono` signs, so requests
//! need a token and share a spending limit.

mod jobs;
mod leases;
mod spending;

use std::path::{Path, PathBuf};
use std::sync::Arc;

use alloy::primitives::{B256, keccak256};
use axum::extract::{DefaultBodyLimit, Request, State};
use axum::middleware::{self, Next};
use axum::response::{IntoResponse as _, Response};
use axum::routing::{MethodRouter, get};
use axum::{Json, Router};
use iono_client::token::Token;
use iono_client::{Client, Error, ErrorContext as _, ErrorKind, Result, files};
use iono_jobs::JobStore;
use iono_portal::Sessions;
use reqwest::{StatusCode, header};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use self::spending::Spending;
use crate::args::portal::Serve;
use crate::commands::wait_for_signal;
use crate::context::Context;
use crate::output::{ErrorDocument, Report, write_out};

const OPENAPI: &str = include_str!("rest/openapi.json");
const MAX_BODY_BYTES: usize = 32 << 20;
const MIN_TOKEN_BYTES: usize = 16;

/// What all requests share.
struct Server {
    client: Client,
    token: Token,
    spending: Spending,
    store: JobStore,
    /// Has a folder with the files of each job.
    files: PathBuf,
    failures: jobs::Failures,
    running_jobs: TaskTracker,
    stop: CancellationToken,
}

#[derive(Serialize)]
struct Listening {
    url: String,
    token_file: PathBuf,
}

pub(crate) async fn run(context: &Context, args: &Serve) -> Result<Report> {
    let client = context.client_with(drop).await?;
    // A key that cannot sign is reported now.
    context.signer().await?;
    let token = client.pick_token(&client.tokens().await?, args.token.as_deref())?.clone();
    let (spending, files) = (Spending::new(token.clone(), &args.limit)?, context.home.root().join("serve"));
    files::private_dir(&files)?;
    let token_file = files.join("token");
    let (secret, (listener, address)) = (secret_hash(&token_file)?, super::listen(args.port).await?);
    let (running_jobs, stop) = (TaskTracker::new(), CancellationToken::new());
    let (store, failures) = (context.home.jobs(), jobs::Failures::default());
    let server = Arc::new(Server { client, token, spending, store, files, failures, running_jobs, stop });

    let api = routes().into_iter().fold(Router::new(), |router, (path, methods)| router.route(path, methods));
    let api = api
        .route_layer(middleware::from_fn_with_state(secret, authorise))
        .route("/v1/openapi.json", get(([(header::CONTENT_TYPE, "application/json")], OPENAPI)))
        .layer(DefaultBodyLimit::max(MAX_BODY_BYTES))
        .with_state(Arc::clone(&server));
    let listening = Listening { url: format!("http://{address}/v1"), token_file };
    if context.output.json {
        context.output.document(&listening, false)?;
    } else {
        write_out(listening.url.as_bytes(), true)?;
    }
    context.output.note(&format!("requests need the bearer token in {}", listening.token_file.display()));
    let router = iono_portal::router(address, Arc::new(Sessions::new(|_: &str| {})), api);
    tokio::select! {
        ended = axum::serve(listener, router).into_future() => ended.or_fail(ErrorKind::Failed, "the server has ended")?,
        () = wait_for_signal() => context.output.note("closing the leases of running jobs; other leases continue"),
    }
    server.stop.cancel();
    server.running_jobs.close();
    server.running_jobs.wait().await;
    Ok(Report::streamed(0))
}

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

/// The hash of the token in a file, which is written if it is missing. Comparing hashes tells nothing by its time.
fn secret_hash(file: &Path) -> Result<B256> {
    if !file.exists() {
        files::write_private(file, format!("{:x}\n", B256::from(rand::random::<[u8; 32]>())).as_bytes())?;
    }
    let secret = files::read_text(file, ErrorKind::Setup)?;
    if secret.trim().len() < MIN_TOKEN_BYTES {
        let why = format!("the token in {} has fewer than {MIN_TOKEN_BYTES} characters", file.display());
        return Err(Error::new(ErrorKind::Setup, why).hint("delete the file to get a random one"));
    }
    Ok(keccak256(secret.trim()))
}

async fn authorise(State(secret): State<B256>, request: Request, next: Next) -> Response {
    let given =
        request.headers().get(header::AUTHORIZATION).and_then(|value| value.to_str().ok()?.split_once(' '));
    if given.is_some_and(|(scheme, token)| {
        scheme.eq_ignore_ascii_case("bearer") && keccak256(token.trim()) == secret
    }) {
        return next.run(request).await;
    }
    let error = Error::new(ErrorKind::Setup, "the token is missing or wrong")
        .hint("send `Authorization: Bearer` with that of IONO_HOME/serve/token");
    (StatusCode::UNAUTHORIZED, [(header::WWW_AUTHENTICATE, "Bearer")], Json(ErrorDocument { error: &error }))
        .into_response()
}

/// A body of any content type, since curl sends another one unless it is told.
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
