//! The account at the certificate authority, and one order.

use std::pin::Pin;
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow, bail};
use axum::http::{Request, Response};
use bytes::Bytes;
use instant_acme::{
    Account, AuthorizationStatus, BodyWrapper, BytesResponse, ChallengeType, Error, HttpClient, Identifier,
    NewAccount, NewOrder, Order, OrderStatus, RetryPolicy,
};
use iono_host::config::Acme;
use iono_router::Certificates;

use super::store::Store;

const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);
/// While the authority validates and signs.
const POLLS: RetryPolicy = RetryPolicy::new().backoff(1.5).timeout(Duration::from_secs(75));

/// Sends the library's requests with the daemon's HTTP client, which follows the proxy settings of the environment.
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
                answer.await.map_err(|error| Error::Other(iono_primitives::with_causes(&error).into()))?;
            Ok(Response::from(answer).into())
        })
    }
}

/// An account at the authority.
pub(super) struct Authority(Account);

/// Removes the answer to a challenge from the router when it is dropped.
struct Published<'a>(&'a Certificates, String);

impl Drop for Published<'_> {
    fn drop(&mut self) {
        self.0.set_challenge(&self.1, None);
    }
}

impl Authority {
    /// Uses the stored account, or registers one.
    pub(super) async fn connect(settings: &Acme, store: &Store) -> Result<Self> {
        let mut client = reqwest::Client::builder().timeout(REQUEST_TIMEOUT).user_agent("ionosphere");
        if let Some(path) = &settings.root_certificate {
            let pem = std::fs::read(path).context("acme.root_certificate cannot be read")?;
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
    pub(super) async fn order(&self, host: &str, router: &Certificates) -> Result<String> {
        let mut order = self.0.new_order(&NewOrder::new(&[Identifier::Dns(host.to_owned())])).await?;
        let mut published = Vec::new();
        let mut authorizations = order.authorizations();
        while let Some(mut authorization) = authorizations.next().await.transpose()? {
            if authorization.status != AuthorizationStatus::Pending {
                continue;
            }
            let mut challenge =
                authorization.challenge(ChallengeType::Http01).context("the authority offers no HTTP-01")?;
            router.set_challenge(&challenge.token, Some(challenge.key_authorization().as_str()));
            published.push(Published(router, challenge.token.clone()));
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
