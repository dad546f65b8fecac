//! Orders certificates, and stores them.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use iono_proxy::tls::{Certificate, Certificates};
use iono_time::Timestamp;

use crate::authority::{Authority, AuthoritySettings};
use crate::limits::RateLimits;
use crate::store::Store;

/// Timeout for one order, from its creation to its certificate.
const ORDER_TIMEOUT: Duration = Duration::from_secs(180);

/// The orders at one authority. Times are unix seconds.
pub struct Orders {
    settings: AuthoritySettings,
    store: Store,
    limits: RateLimits,
    authority: Option<Authority>,
}

impl Orders {
    /// Opens the folder of this authority. The first order registers an account, and agrees to the terms of service.
    ///
    /// # Errors
    /// When the folder cannot be made.
    pub fn open(folder: PathBuf, settings: AuthoritySettings) -> Result<Self> {
        let store = Store::open(folder)?;
        let limits = store.limits();
        Ok(Self { settings, store, limits, authority: None })
    }

    /// The stored certificate of `host`, unless it has expired.
    #[must_use]
    pub fn stored(&self, host: &str, now: u64) -> Option<Certificate> {
        self.store.certificate(host).filter(|stored| stored.not_after() > now)
    }

    /// Whether the rate limits allow an order now. Each `lease` has a limit of its own. A caller without leases passes
    /// another number by which it groups its orders, such as one for each vault.
    #[must_use]
    pub fn is_allowed(&self, host: &str, lease: u64, now: u64) -> bool {
        self.limits.allows(host, lease, Timestamp::from_secs(now))
    }

    /// Orders a certificate and stores it. Meanwhile, `served` has the answer to the authority's challenge.
    ///
    /// # Errors
    /// Why the authority has issued none, in its words where it gives some.
    pub async fn order(&mut self, host: &str, lease: u64, served: &Certificates) -> Result<Certificate> {
        // Counted as failed first, so that a crash in between cannot exceed a limit.
        self.limits.record_order(host, lease, Timestamp::now());
        self.store.save_limits(&self.limits)?;
        let order = async {
            if self.authority.is_none() {
                self.authority = Some(Authority::connect(&self.settings, &self.store).await?);
            }
            self.authority.as_ref().context("no account")?.order(host, served).await
        };
        let pem =
            tokio::time::timeout(ORDER_TIMEOUT, order).await.context("the authority does not answer")??;
        let certificate = Certificate::parse(pem.as_bytes(), pem.as_bytes())?;
        ensure!(certificate.covers(host), "the authority's certificate is for another name");
        self.limits.record_success(host, Timestamp::now());
        if let Err(error) =
            self.store.save_certificate(host, &pem).and_then(|()| self.store.save_limits(&self.limits))
        {
            tracing::error!(host, %error, "a certificate is used and cannot be stored");
        }
        Ok(certificate)
    }
}

/// When a certificate is renewed: with a third of its life left, as Let's Encrypt advises.
#[must_use]
pub fn renewal_time(certificate: &Certificate) -> u64 {
    let lifetime = certificate.not_after().saturating_sub(certificate.not_before());
    certificate.not_after() - lifetime / 3
}

/// Whether a certificate may be ordered for this text. It can come from a stranger, and becomes the name of a file.
#[must_use]
pub fn is_host_name(host: &str) -> bool {
    let is_label =
        |label: &str| !label.is_empty() && label.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'-');
    host.len() <= 253 && host.contains('.') && host.split('.').all(is_label)
}
