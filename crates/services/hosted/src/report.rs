//! The status of hosted services: what their controllers report, and what only the chain and the provider know.
//!
//! A *host* is the lease in which a service's controller runs. Its provider can write anything into the controller's
//! status, so the money and the lease's renewal are read from the chain.

use std::path::Path;

use futures::future::try_join_all;
use iono_client::leases::{existing_lease, lease_words, seconds_left};
use iono_client::time::format_span;
use iono_client::{Client, ErrorKind, Result};
use iono_controller::{DailyCost, ServiceKey, State, Status, daily_rent, health};
use iono_time::unix_now;
use url::Url;

use crate::host::Host;

/// [`iono_controller::list`], in which each hosted service has the status that its host gives.
pub async fn list(client: &Client, services_folder: &Path, wallet: Option<u64>) -> Result<Vec<Status>> {
    let complete = async |mut status: Status| {
        if status.controller.is_some() || status.state == State::ENDED {
            return Ok(status);
        }
        let service = ServiceKey::require(client, &status.name, Some(status.wallet)).await?;
        let Some(host) = Host::find(client, &service).await? else { return Ok(status) };
        // A host that sends nonsense must not hide the other services.
        host.complete(status.clone()).await.or_else(|error| {
            let text = format!("The status of its host cannot be read: {}", error.message);
            let remedy = format!("`iono service up {} --hosted` replaces a lost host", status.name);
            status.add(health::warning(&status.name, "host_unreadable", text, remedy));
            Ok(status)
        })
    };
    let known = iono_controller::list(client, services_folder, wallet).await?;
    try_join_all(known.into_iter().map(complete)).await
}

/// Whether a host does its work.
pub(crate) enum Condition {
    Running(Box<Status>),
    /// Its lease is paid, but for this reason no controller answers in it.
    Silent(String),
    /// Its lease has ended, or has never begun.
    Ended,
}

impl Host {
    /// The status of its service, also if the host is lost.
    pub async fn report(&self) -> Result<Status> {
        let on_chain = self.service.status_on_chain().await?;
        self.complete(on_chain).await
    }

    pub(crate) async fn condition(&self) -> Result<Condition> {
        if self.paid_seconds().await? == 0 {
            return Ok(Condition::Ended);
        }
        match self.read_status().await {
            Ok(Some(status)) => Ok(Condition::Running(Box::new(status))),
            Ok(None) => Ok(Condition::Silent("the controller in it reports nothing".to_owned())),
            Err(error)
                if matches!(error.kind, ErrorKind::Provider | ErrorKind::Workload | ErrorKind::NotFound) =>
            {
                Ok(Condition::Silent(error.message))
            }
            // The fault is on this side, so it says nothing about the host.
            Err(error) => Err(error),
        }
    }

    /// The addresses at which the provider serves the gateway. The first is the provider's own name for it.
    pub(crate) async fn urls(&self) -> Result<Vec<Url>> {
        let services = self.lease.services().await?;
        Ok(services.iter().flat_map(|service| &service.urls).filter_map(|url| url.parse().ok()).collect())
    }

    /// The controller's status if it answers, and otherwise `on_chain` with the reason why it does not.
    async fn complete(&self, mut on_chain: Status) -> Result<Status> {
        let name = &self.service.name;
        let lease = self.lease.id();
        let trouble = match self.condition().await? {
            // The funds are taken from the chain and not from the host's status, in which its provider could hide what
            // it spends.
            Condition::Running(status) => {
                let daily_cost = self.with_own_rent(status.daily_cost).await?;
                return self.with_warnings(Status { funds: on_chain.funds, daily_cost, ..*status }).await;
            }
            Condition::Silent(why) => {
                let time = format_span(self.paid_seconds().await?);
                let text = format!(
                    "The host's lease is paid for another {time}, and its provider may go on renewing it"
                );
                on_chain.add(health::warning(
                    name,
                    "host_billed",
                    text,
                    "Both `up --hosted` and `down` close it",
                ));
                format!("The host in lease {lease} does not answer: {}.", why.trim_end_matches('.'))
            }
            Condition::Ended => format!("The host's lease {lease} has ended."),
        };
        if on_chain.state == State::NoController {
            let text = format!("{trouble} Nothing replaces a lost host");
            let remedy = format!(
                "`iono service up {name} --hosted` starts a new one, which keeps the replicas and has another address"
            );
            on_chain.explain_missing_controller(&text, &remedy, unix_now());
        }
        on_chain.host_lease = Some(lease);
        Ok(on_chain)
    }

    /// Adds the host's rent to the daily cost in a status. A controller counts only its replicas.
    async fn with_own_rent(&self, reported: Option<DailyCost>) -> Result<Option<DailyCost>> {
        let Some(cost) = reported else { return Ok(None) };
        let (lease, rates) = tokio::try_join!(
            existing_lease(self.client.chain(), self.lease.id()),
            self.client.dollar_rates()
        )?;
        let rent = rates.of(self.service.key.token(), daily_rent(&lease));
        Ok(Some(cost.with_rent(rent)))
    }

    /// Adds the host's address, and warnings if its lease will not renew or its domain has no certificate.
    async fn with_warnings(&self, mut status: Status) -> Result<Status> {
        let (urls, renewal, paid_seconds) =
            tokio::try_join!(self.urls(), self.lease.renewal(), self.paid_seconds())?;
        let name = &self.service.name;
        let problem = match &renewal {
            Some(renewal) => renewal.problem().map(str::to_owned),
            None => Some(format!("it is not marked as renewing; `iono service up {name} --hosted` marks it")),
        };
        if let Some(problem) = problem {
            let lease = self.lease.id();
            let time = format_span(paid_seconds);
            let text = format!("The host's lease {lease} ends in {time}, and the service with it: {problem}");
            let remedy = format!("`iono status {lease}` shows its renewal");
            let now = unix_now();
            status.add(
                health::warning(name, "host_ending", text, remedy).with_deadline(now + paid_seconds, now),
            );
        }
        status.url = public_url(&urls).or(status.url);
        if let Some(advice) = domain_advice(&urls) {
            let remedy = format!("`iono events {}` says why it has none", self.lease.id());
            status.add(health::warning(name, "certificate", advice, remedy));
        }
        Ok(status)
    }

    /// The paid time that the host's lease has left, by the chain's clock.
    async fn paid_seconds(&self) -> Result<u64> {
        let chain = self.client.chain();
        let (words, (_, now)) = tokio::try_join!(lease_words(chain, self.lease.id()), chain.head())?;
        Ok(seconds_left(&words, now).unwrap_or(0))
    }
}

/// The owner's domain once it has a certificate, and else the provider's name, which works from the start.
pub(crate) fn public_url(urls: &[Url]) -> Option<String> {
    let providers_name = urls.first();
    let owners_domain = urls.get(1);
    let secured_domain = owners_domain.filter(|url| url.scheme() == "https");
    secured_domain.or(providers_name).map(|url| url.as_str().trim_end_matches('/').to_owned())
}

/// What the owner has to do for a domain that has no certificate.
pub(crate) fn domain_advice(urls: &[Url]) -> Option<String> {
    let [providers_name, owners_domain, ..] = urls else { return None };
    if owners_domain.scheme() == "https" {
        return None;
    }
    let domain = owners_domain.host_str()?;
    let target = providers_name.host_str()?;
    Some(format!(
        "The domain {domain} has no certificate yet. Point it at {target} with a CNAME record, and the provider gets one \
         if it has the feature `certificates`."
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_domain_is_the_address_once_it_has_a_certificate() {
        let providers = "https://gateway-7.apps.example";
        for (listed, expected, has_advice) in [
            (vec![], None, false),
            (vec![providers], Some(providers), false),
            (vec![providers, "http://chat.example/"], Some(providers), true),
            (vec![providers, "https://chat.example/"], Some("https://chat.example"), false),
        ] {
            let urls: Vec<Url> = listed.iter().map(|url| url.parse().unwrap()).collect();
            assert_eq!(public_url(&urls).as_deref(), expected);
            assert_eq!(domain_advice(&urls).is_some(), has_advice, "{listed:?}");
        }
    }
}
