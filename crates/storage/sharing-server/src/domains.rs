//! The own domains of sites: what owners ask of the indexer, and the loops that follow DNS and renew certificates.
//!
//! A claim is a site's request to be served at a domain. Alone it gives nothing and keeps nobody out. The site is
//! served there only while a TXT record of the domain has the site's label: its subdomain at the indexer, which no
//! other vault can have. That record is the proof. An address record would prove nothing, since all sites share the
//! indexer's address.

mod dns;
mod issuer;
mod routes;

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use alloy_primitives::B256;
use futures::future::try_join_all;
use futures::{StreamExt as _, stream};
use iono_sharing::{DnsState, DomainName, DomainOverview, DomainStatus, SiteDomain};
use iono_storage_api::{Code, ServiceError};
use iono_tasks::Periodic;
use tokio::net::TcpListener;
use tokio::sync::Notify;

use self::dns::{Dns, Finding};
use self::issuer::{Issued, Issuer};
use crate::domain_store;
use crate::server::serve_public;
use crate::service::Sharing;
use crate::settings::DomainSettings;

const LOOKUP_INTERVAL: Duration = Duration::from_secs(300);
const CONCURRENT_LOOKUPS: usize = 16;
/// How often the times of renewal are compared with the clock.
const RENEWAL_INTERVAL: Duration = Duration::from_secs(60);

/// The domains of all vaults. Callers have authenticated the vault that they name.
pub struct Domains {
    sharing: Arc<Sharing>,
    dns: Dns,
    issuer: Issuer,
    /// Wakes the loop that orders certificates, so that a newly proven domain need not wait for the next interval.
    proof_changed: Notify,
}

impl Domains {
    /// Loads the certificates that are stored below `data_dir`. It needs neither DNS nor the authority.
    pub async fn open(
        sharing: Arc<Sharing>,
        settings: &DomainSettings,
        data_dir: &Path,
    ) -> anyhow::Result<Self> {
        let issuer = Issuer::open(data_dir, settings.authority())?;
        issuer.serve_stored(&domain_store::all_proven(&sharing.database).await?).await;
        Ok(Self { sharing, dns: Dns::new(settings), issuer, proof_changed: Notify::new() })
    }

    /// Serves the domains, and keeps their proofs and certificates up to date, until the future is dropped.
    pub async fn run(self: Arc<Self>, http: TcpListener, https: TcpListener) {
        let plain = routes::plain(Arc::clone(&self.sharing), self.issuer.served.clone());
        let secure = routes::secure(Arc::clone(&self.sharing));
        tokio::join!(
            serve_public(http, plain, None),
            serve_public(https, secure, Some(Arc::clone(&self.issuer.tls))),
            self.keep_looking_up(),
            self.keep_ordering(),
        );
    }

    /// Notes a claim. Repeating it changes nothing.
    pub async fn add(&self, vault: B256, claim: &SiteDomain) -> Result<(), ServiceError> {
        if self.sharing.settings.as_ref().is_some_and(|settings| settings.reserves(claim.domain.as_str())) {
            return Err(Code::Invalid.because(format_args!("{} is a name of the indexer", claim.domain)));
        }
        domain_store::add(&self.sharing.database, vault, claim).await?;
        self.look_up(&claim.domain).await?;
        Ok(())
    }

    /// Ends a claim at once.
    pub async fn delete(&self, vault: B256, claim: &SiteDomain) -> Result<(), ServiceError> {
        domain_store::delete(&self.sharing.database, vault, claim).await
    }

    /// Looks a vault's domains up now, so that its owner sees the effect of a new record.
    pub async fn overview(&self, vault: B256) -> Result<DomainOverview, ServiceError> {
        let claims = domain_store::of_vault(&self.sharing.database, vault).await?;
        let domains = try_join_all(claims.into_iter().map(|claim| self.status(vault, claim))).await?;
        Ok(DomainOverview { host: self.dns.host.clone(), domains })
    }

    async fn status(&self, vault: B256, claim: SiteDomain) -> Result<DomainStatus, ServiceError> {
        let dns = self.look_up(&claim.domain).await?.state_of(&claim.site.label(vault));
        let issued = match dns {
            DnsState::Right | DnsState::Elsewhere => self.issuer.issued(&claim.domain),
            // The certificate may be that of another vault's site.
            DnsState::Unproven | DnsState::Unanswered => Issued::default(),
        };
        let certificate_expires = issued.valid_until(iono_time::unix_now());
        Ok(DomainStatus { claim, dns, certificate_expires, certificate_problem: issued.problem })
    }

    /// Asks DNS whose the domain is, and serves that site there.
    async fn look_up(&self, domain: &DomainName) -> Result<Finding, ServiceError> {
        let database = &self.sharing.database;
        let claimants = domain_store::claimants(database, domain).await?;
        let finding = self.dns.find(domain, claimants).await;
        if let Finding::Answered(proof) = &finding
            && *proof != domain_store::proof(database, domain).await?
        {
            domain_store::set_proof(database, domain, proof.as_ref()).await?;
            self.proof_changed.notify_one();
        }
        Ok(finding)
    }

    async fn keep_looking_up(&self) {
        let mut rounds = Periodic::starting_now(LOOKUP_INTERVAL);
        while rounds.next().await {
            let domains = domain_store::all_claimed(&self.sharing.database).await.inspect_err(warn);
            let look_up = |domain| async move { drop(self.look_up(&domain).await.inspect_err(warn)) };
            stream::iter(domains.unwrap_or_default()).for_each_concurrent(CONCURRENT_LOOKUPS, look_up).await;
        }
    }

    async fn keep_ordering(&self) {
        loop {
            if let Ok(proven) = domain_store::all_proven(&self.sharing.database).await.inspect_err(warn) {
                self.issuer.serve_stored(&proven).await;
                if self.issuer.order_next(&proven).await {
                    continue;
                }
            }
            let _ = tokio::time::timeout(RENEWAL_INTERVAL, self.proof_changed.notified()).await;
        }
    }
}

fn warn(refusal: &ServiceError) {
    tracing::warn!(%refusal, "the domains of sites cannot be checked");
}
