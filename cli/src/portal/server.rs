//! What all requests of the page share: the accounts that they are for, their clients, and failures.

use std::sync::Arc;

use alloy::primitives::Address;
use axum::Json;
use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use axum::response::{IntoResponse, Response};
use iono_client::{Client, Error, ErrorContext, ErrorKind, Result};
use reqwest::StatusCode;
use reqwest::header::HeaderMap;
use serde::Serialize;
use serde_json::Value;

use super::browser_account::BrowserAccount;
use super::job::{Job, Jobs};
use crate::args::Global;
use crate::context::Context;
use crate::keys;
use crate::output::{ErrorDocument, Output};

/// The header with the account that is connected in the browser.
const ACCOUNT_HEADER: &str = "x-account";

/// What all requests share.
pub(super) struct Portal {
    pub(super) global: Global,
    pub(super) jobs: Jobs,
}

/// A failure as an answer.
pub(super) struct Refusal(Error);

impl From<Error> for Refusal {
    fn from(failure: Error) -> Self {
        Self(failure)
    }
}

impl IntoResponse for Refusal {
    fn into_response(self) -> Response {
        let status = match self.0.kind {
            ErrorKind::Usage | ErrorKind::Manifest => StatusCode::BAD_REQUEST,
            ErrorKind::NotFound => StatusCode::NOT_FOUND,
            ErrorKind::Rpc | ErrorKind::Provider | ErrorKind::Timeout => StatusCode::BAD_GATEWAY,
            _ => StatusCode::CONFLICT,
        };
        (status, Json(ErrorDocument { error: &self.0 })).into_response()
    }
}

pub(super) type Answered<T> = std::result::Result<Json<T>, Refusal>;

pub(super) fn connected(headers: &HeaderMap) -> Option<Address> {
    headers.get(ACCOUNT_HEADER)?.to_str().ok()?.parse().ok()
}

/// A job's result for the page.
pub(super) fn document(result: impl Serialize) -> Result<Value> {
    serde_json::to_value(result).or_fail(ErrorKind::Failed, "cannot write JSON")
}

impl Portal {
    /// The configuration as it is now.
    pub(super) fn context(&self) -> Result<Context> {
        Context::new(self.global.clone(), Output::default())
    }

    /// The account of the key of `iono`, if it has one.
    pub(super) fn terminal_account(&self) -> Result<Option<Address>> {
        Ok(self.context()?.key().ok().and_then(|key| keys::address(&key).ok().flatten()))
    }

    /// A client that cannot sign.
    pub(super) async fn reader(&self, address: Address) -> Result<Client> {
        self.context()?.builder()?.account(Arc::new(BrowserAccount { address, job: None })).connect().await
    }

    /// A client that reports to a job, and asks its page to sign.
    pub(super) async fn client_for(&self, job: Arc<Job>) -> Result<Client> {
        let account = BrowserAccount { address: job.view().account, job: Some(Arc::clone(&job)) };
        let builder = self.context()?.builder()?.account(Arc::new(account));
        builder.on_event(move |event| job.say(event.level(), event.to_string())).connect().await
    }
}

/// The client of a request that only reads. Without a connected wallet its account is zero.
pub(super) struct Reader(pub(super) Client);

impl FromRequestParts<Arc<Portal>> for Reader {
    type Rejection = Refusal;

    async fn from_request_parts(parts: &mut Parts, portal: &Arc<Portal>) -> Result<Self, Refusal> {
        Ok(Self(portal.reader(connected(&parts.headers).unwrap_or_default()).await?))
    }
}
