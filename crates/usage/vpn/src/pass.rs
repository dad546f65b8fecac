//! A pass of this machine, with its channel and its exit.
//!
//! A *pass* is a user's prepaid access to one VPN exit. Its money is in a channel of `UsageBook`, and its key in a
//! folder on this machine.

use std::time::Duration;

use alloy::primitives::B256;
use alloy::signers::local::PrivateKeySigner;
use iono_client::token::Token;
use iono_client::{Client, Error, ErrorKind, Result};
use iono_metered::peer::{PEER_TIMEOUT, Peer};
use iono_metered::{Code, ServiceError};
use iono_records::SigningKey;
use iono_usage::{Channel, UsageBook};
use iono_vpn_protocol::wire::Usage;
use reqwest::{Method, RequestBuilder};

use crate::exits;
use crate::folder::{Folder, Record};

/// How long a transaction may take to reach the RPC of the other side.
pub(crate) const RPC_LAG: Duration = Duration::from_secs(45);
/// The pause between two looks for such a transaction.
pub(crate) const POLL_PAUSE: Duration = Duration::from_millis(500);

/// A pass of this machine.
#[derive(Clone)]
pub struct Pass {
    pub(crate) client: Client,
    pub(crate) book: UsageBook,
    pub(crate) folder: Folder,
    pub(crate) record: Record,
    pub(crate) signer: PrivateKeySigner,
    exit: Peer,
}

impl Pass {
    pub(crate) fn new(client: &Client, folder: Folder, record: Record) -> Result<Self> {
        let signer = record.signer()?;
        let exit = exits::connect(&record.endpoint, &SigningKey::of_pass(&signer))?;
        Ok(Self { client: client.clone(), book: UsageBook::of(client)?, folder, record, signer, exit })
    }

    /// The pass's id, which is that of its fund.
    #[must_use]
    pub fn id(&self) -> B256 {
        self.record.fund
    }

    /// Has the exit read the channel, and take the pass if it is new there.
    pub(crate) async fn refresh(&self) -> Result<Usage, ServiceError> {
        Peer::json(self.request(Method::PUT, "").json(&self.record.terms), PEER_TIMEOUT).await
    }

    /// Asks the exit for its count. An exit that does not know the pass gets the terms.
    pub(crate) async fn usage(&self) -> Result<Usage, ServiceError> {
        match Peer::json(self.request(Method::GET, ""), PEER_TIMEOUT).await {
            Err(ServiceError { code: Code::UnknownPass, .. }) => self.refresh().await,
            answer => answer,
        }
    }

    pub(crate) fn request(&self, method: Method, path: &str) -> RequestBuilder {
        self.exit.request(method, &format!("passes/{}{path}", self.id()))
    }

    pub(crate) fn failure(&self, error: &ServiceError) -> Error {
        exits::failure(self.record.provider, error)
    }

    pub(crate) async fn channel(&self) -> Result<Option<Channel>> {
        self.book.channel(&self.record.terms.channel(self.id())).await
    }

    pub(crate) async fn token(&self) -> Result<Token> {
        Ok(self.client.tokens().await?.by_id(self.record.token)?.clone())
    }

    pub(crate) async fn require_owner(&self) -> Result<()> {
        if self.client.address().await? == self.record.owner {
            return Ok(());
        }
        Err(Error::new(ErrorKind::Refused, format!("the pass belongs to {}", self.record.owner))
            .hint("nothing was sent; use the key or browser wallet that bought it"))
    }
}
