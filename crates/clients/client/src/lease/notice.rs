//! A provider's notice that it drains, and when its maintenance begins.
//!
//! A provider *drains* when it takes no new leases and extends none. Its profile on the chain has a flag for that. The
//! time of the maintenance is not on the chain, so the provider itself is asked for it.

use std::collections::BTreeMap;

use alloy::primitives::U256;
use futures::{StreamExt as _, stream};
use iono_bindings::ProfileWord;
use iono_error::{Error, ErrorKind, Result};
use iono_lease_api::{Hosting, Notice};
use iono_reader::chain::CallContext as _;
use iono_reader::provider_api::query_provider;
use iono_reader::providers::{Provider, is_draining};

use super::Lease;
use crate::client::Client;
use crate::leases::existing_lease;
use crate::offers::ANSWER_TIMEOUT;
use crate::remote::CONCURRENT_REQUESTS;

impl Lease {
    /// The notice of the lease's provider, if that drains. The lease can then be neither extended nor renewed. The
    /// notice has no time if the provider names none or does not answer.
    pub async fn notice(&self) -> Result<Option<Notice>> {
        let chain = self.client.chain();
        let provider = existing_lease(chain, self.id).await?.provider;
        let profile = chain.registry().profile(U256::from(provider)).call().await;
        if !is_draining(&ProfileWord::read([profile.or_call("cannot read the provider's profile")?])) {
            return Ok(None);
        }
        let provider = Provider::load(chain, provider).await?;
        Ok(Some(stated_notice(&self.client, &provider).await.1))
    }
}

/// The notices of those of some providers that drain, by provider.
pub(super) async fn notices_of(client: &Client, providers: &[Provider]) -> BTreeMap<u32, Notice> {
    let draining = providers.iter().filter(|provider| is_draining(&provider.profile));
    let questions: Vec<_> = draining.map(|provider| stated_notice(client, provider)).collect();
    stream::iter(questions).buffer_unordered(CONCURRENT_REQUESTS).collect().await
}

/// What a provider states at its own endpoint. It is asked once and briefly.
pub(super) async fn hosting_of(client: &Client, provider: &Provider) -> Result<Hosting> {
    let info = query_provider(provider, ANSWER_TIMEOUT, |api| async move {
        if client.is_public_only() { api.public_only() } else { api }.provider().await
    });
    info.await.map(|info| info.hosting).map_err(|why| {
        Error::new(ErrorKind::Provider, format!("provider {} does not answer: {why}", provider.id))
    })
}

/// The number of a provider that drains, with its notice.
async fn stated_notice(client: &Client, provider: &Provider) -> (u32, Notice) {
    let hosting = hosting_of(client, provider).await.ok();
    (provider.id, hosting.and_then(|hosting| hosting.notice()).unwrap_or_default())
}
