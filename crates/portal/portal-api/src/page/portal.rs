//! What all requests of the page share: the accounts that they are for, and their clients.

use std::sync::Arc;

use alloy::primitives::Address;
use axum::extract::FromRequestParts;
use axum::http::header::HeaderMap;
use axum::http::request::Parts;
use iono_client::{Client, Error, ErrorContext, ErrorKind, Result};
use iono_operations::Operations;
use serde::Serialize;
use serde_json::Value;

use super::browser_account::BrowserAccount;
use super::job::{Job, Jobs};
use super::machine::Machine;
use crate::handler_error::HandlerError;

/// The header with the account that is connected in the browser.
const ACCOUNT_HEADER: &str = "x-account";

/// What all requests share.
pub(super) struct Portal {
    pub(super) machine: Box<dyn Machine>,
    pub(super) jobs: Jobs,
    /// The key with which the page rents. Without it, a browser's wallet signs.
    pub(super) key: Option<LimitedKey>,
}

/// The key of `iono`, with which the page rents within a limit.
pub(super) struct LimitedKey {
    pub(super) account: Address,
    pub(super) operations: Arc<Operations>,
}

/// A job's result for the page.
pub(super) fn document(result: impl Serialize) -> Result<Value> {
    serde_json::to_value(result).or_fail(ErrorKind::Failed, "cannot write JSON")
}

impl Portal {
    pub(super) async fn new(machine: Box<dyn Machine>, operations: Option<Arc<Operations>>) -> Result<Self> {
        let key = match operations {
            Some(operations) => {
                Some(LimitedKey { account: operations.client().address().await?, operations })
            }
            None => None,
        };
        Ok(Self { machine, jobs: Jobs::default(), key })
    }

    /// The account of the key, or else the one that is connected in the browser, if one is.
    pub(super) fn account(&self, headers: &HeaderMap) -> Option<Address> {
        match &self.key {
            Some(key) => Some(key.account),
            None => headers.get(ACCOUNT_HEADER)?.to_str().ok()?.parse().ok(),
        }
    }

    /// The operations of the key of `iono`, if the portal has that key.
    pub(super) fn operations(&self) -> Result<Arc<Operations>> {
        let key = self.key.as_ref().ok_or_else(|| {
            Error::new(ErrorKind::Setup, "this needs the key of `iono`")
                .hint("start the portal with `iono portal --limit 20`")
        })?;
        Ok(Arc::clone(&key.operations))
    }

    /// A client that cannot sign.
    pub(super) async fn reader(&self, address: Address) -> Result<Client> {
        self.machine
            .client_builder()?
            .account(Arc::new(BrowserAccount { address, job: None }))
            .connect()
            .await
    }

    /// The client with which providers are asked about leases, which takes a client certificate. The key of `iono` can
    /// sign one at any time. The client of a browser's account cannot sign here.
    pub(super) async fn tenant(&self, connected: Address) -> Result<Client> {
        match &self.key {
            Some(key) => Ok(key.operations.client().clone()),
            None => self.reader(connected).await,
        }
    }

    /// A client that reports to a job, and asks its page to sign.
    pub(super) async fn client_for(&self, job: Arc<Job>) -> Result<Client> {
        let account = BrowserAccount { address: job.view().account, job: Some(Arc::clone(&job)) };
        let builder = self.machine.client_builder()?.account(Arc::new(account));
        builder.on_event(move |event| job.report(&event)).connect().await
    }
}

/// The client of a request that only reads the chain. Without a key or a connected wallet its account is zero.
pub(super) struct Reader(pub(super) Client);

/// The client of a request that reads what only a tenant may.
pub(super) struct Tenant(pub(super) Client);

/// The operations of a request that needs the key of `iono`.
pub(super) struct WithKey(pub(super) Arc<Operations>);

impl FromRequestParts<Arc<Portal>> for Reader {
    type Rejection = HandlerError;

    async fn from_request_parts(parts: &mut Parts, portal: &Arc<Portal>) -> Result<Self, HandlerError> {
        Ok(Self(portal.reader(portal.account(&parts.headers).unwrap_or_default()).await?))
    }
}

impl FromRequestParts<Arc<Portal>> for Tenant {
    type Rejection = HandlerError;

    async fn from_request_parts(parts: &mut Parts, portal: &Arc<Portal>) -> Result<Self, HandlerError> {
        Ok(Self(portal.tenant(portal.account(&parts.headers).unwrap_or_default()).await?))
    }
}

impl FromRequestParts<Arc<Portal>> for WithKey {
    type Rejection = HandlerError;

    async fn from_request_parts(_: &mut Parts, portal: &Arc<Portal>) -> Result<Self, HandlerError> {
        Ok(Self(portal.operations()?))
    }
}
