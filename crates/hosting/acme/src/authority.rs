//! The account at the certificate authority, and one order.

use std::path::PathBuf;
use std::pin::Pin;
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow, bail};
use bytes::Bytes;
use http::{Request, Response};
use instant_acme::{
    Account, AuthorizationStatus, BodyWrapper, BytesResponse, ChallengeType, Error, HttpClient, Identifier,
    LetsEncrypt, NewAccount, NewOrder, Order, OrderStatus, RetryPolicy,
};
use iono_proxy::tls::Certificates;

use crate::store::Store;

const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);
/// Backoff for polling an order while the authority validates it and signs the certificate.
const POLLS: RetryPolicy = RetryPolicy::new().backoff(1.5).timeout(Duration::from_secs(75));

/// Which certificate authority is asked. The default is Let's Encrypt.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AuthoritySettings {
    /// The URL of the authority's ACME directory.
    pub directory: String,
    /// An e-mail address for the authority's notices.
    pub contact: Option<String>,
    /// PEM file with the root certificate of a private authority's own server.
    pub root_certificate: Option<PathBuf>,
}

impl Default for AuthoritySettings {
    fn default() -> Self {
        Self { directory: LetsEncrypt::Production.url().to_owned(), contact: None, root_certificate: None }
    }
}

/// Sends the library's requests with the project's HTTP client, which follows the proxy settings of the environment.
struct Http(reqwest::Client);

impl HttpClient for Http {
    fn request(
        &self,
        request: Request<BodyWrapper<Bytes>>,
    ) -> Pin<Box<dyn Future<Output = Result<BytesResponse, Error>> + Send>> {
        let client = self.0.clone();
        Box::pin(async move {
            let answer = async { client.execute(request.map(reqwest::Body::wrap).try_into()?).await };
            let answer =
                answer.await.map_err(|error| Error::Other(format!("{:#}", anyhow!(error)).into()))?;
            Ok(Response::from(answer).into())
        })
    }
}

/// An account at the authority.
pub(crate) struct Authority(Account);

/// Removes the answer to a challenge from the proxy when it is dropped.
struct Published<'a>(&'a Certificates, String);

impl Drop for Published<'_> {
    fn drop(&mut self) {
        self.0.set_challenge(&self.1, None);
    }
}

impl Authority {
    /// Uses the stored account, or registers one.
    pub(crate) async fn connect(settings: &AuthoritySettings, store: &Store) -> Result<Self> {
        let mut client = reqwest::Client::builder().timeout(REQUEST_TIMEOUT).user_agent("ionosphere");
        if let Some(path) = &settings.root_certificate {
            let pem = std::fs::read(path).with_context(|| {
                format!("the authority's root certificate {} cannot be read", path.display())
            })?;
            client = client.tls_certs_only(reqwest::Certificate::from_pem_bundle(&pem)?);
        }
        let builder = Account::builder_with_http(Box::new(Http(client.build()?)));
        if let Some(credentials) = store.account() {
            return Ok(Self(builder.from_credentials(credentials).await?));
        }
        let contact = settings
            .contact
            .as_ref()
            .map(|address| format!("mailto:{}", address.trim_start_matches("mailto:")));
        let contact = contact.as_deref();
        let new = NewAccount {
            contact: contact.as_slice(),
            terms_of_service_agreed: true,
            only_return_existing: false,
        };
        let (account, credentials) = builder.create(&new, settings.directory.clone(), None).await?;
        store.save_account(&credentials)?;
        Ok(Self(account))
    }

    /// Orders a certificate. Returns its chain and its new key as PEM.
    pub(crate) async fn order(&self, host: &str, served: &Certificates) -> Result<String> {
        let mut order = self.0.new_order(&NewOrder::new(&[Identifier::Dns(host.to_owned())])).await?;
        let mut published = Vec::new();
        let mut authorizations = order.authorizations();
        while let Some(mut authorization) = authorizations.next().await.transpose()? {
            if authorization.status != AuthorizationStatus::Pending {
                continue;
            }
            let mut challenge =
                authorization.challenge(ChallengeType::Http01).context("the authority offers no HTTP-01")?;
            served.set_challenge(&challenge.token, Some(challenge.key_authorization().as_str()));
            published.push(Published(served, challenge.token.clone()));
            challenge.set_ready().await?;
        }
        match order.poll_ready(&POLLS).await {
            Ok(OrderStatus::Ready) => {}
            Ok(status) => {
                bail!(reason(&mut order).await.unwrap_or_else(|| anyhow!("the order is {status:?}")))
            }
            Err(error) => bail!(reason(&mut order).await.unwrap_or_else(|| error.into())),
        }
        let key = order.finalize().await?;
        Ok(format!("{}\n{key}", order.poll_certificate(&POLLS).await?))
    }
}

/// Why the validation of an order has failed, in the authority's words.
async fn reason(order: &mut Order) -> Option<anyhow::Error> {
    let mut authorizations = order.authorizations();
    let mut authorization = authorizations.next().await?.ok()?;
    let state = authorization.refresh().await.ok()?;
    state.challenges.iter().find_map(|challenge| challenge.error.clone()).map(Into::into)
}
