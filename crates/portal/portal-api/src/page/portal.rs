//! What all requests of the page share: the accounts that they are for, and their clients.

use std::sync::Arc;

use alloy::primitives::Address;
use axum::extract::FromRequestParts;
use axum::http::header::HeaderMap;
use axum::http::request::Parts;
use iono_client::{Client, ErrorContext, ErrorKind, Result};
use serde::Serialize;
use serde_json::Value;

use super::browser_account::BrowserAccount;
use super::job::{Job, Jobs};
use super::machine::Machine;
use crate::refusal::Refusal;

/// The header with the account that is connected in the browser.
const ACCOUNT_HEADER: &str = "x-account";

/// What all requests share.
pub(super) struct Portal {
    pub(super) machine: Box<dyn Machine>,
    pub(super) jobs: Jobs,
}

/// The account that is connected in the browser, if one is.
pub(super) fn connected(headers: &HeaderMap) -> Option<Address> {
    headers.get(ACCOUNT_HEADER)?.to_str().ok()?.parse().ok()
}

/// A job's result for the page.
pub(super) fn document(result: impl Serialize) -> Result<Value> {
    serde_json::to_value(result).or_fail(ErrorKind::Failed, "cannot write JSON")
}

impl Portal {
    /// A client that cannot sign.
    pub(super) async fn reader(&self, address: Address) -> Result<Client> {
        self.machine
            .client_builder()?
            .account(Arc::new(BrowserAccount { address, job: None }))
            .connect()
            .await
    }

    /// A client that reports to a job, and asks its page to sign.
    pub(super) async fn client_for(&self, job: Arc<Job>) -> Result<Client> {
        let account = BrowserAccount { address: job.view().account, job: Some(Arc::clone(&job)) };
        let builder = self.machine.client_builder()?.account(Arc::new(account));
        let report = move |event: iono_client::Event| {
            if let Some(text) = event.brief() {
                job.say(event.level(), text);
            }
        };
        builder.on_event(report).connect().await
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
