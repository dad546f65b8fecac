//! Keeps the domain's certificate up to date, from its files or from a certificate authority.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use aws_lc_rs::digest::{SHA256, digest};
use iono_acme::{Orders, renewal_time};
use iono_proxy::tls::{Certificate, Certificates};
use iono_tasks::Periodic;
use iono_time::unix_now;
use metrics::gauge;
use parking_lot::Mutex;

use crate::certificate_files;
use crate::config::{CertificateSource, Https};
use crate::error::GatewayError;

/// How often the files are read, or the time of renewal is compared with the clock.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// The lease under which a gateway's certificates are ordered. The rate limits count orders by lease, and those of a
/// gateway belong to none.
const NO_LEASE: u64 = 0;
/// The folder of an authority is named after so many bytes of the hash of its URL.
const FOLDER_NAME_BYTES: usize = 8;

/// The state of the domain's certificate.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct CertificateStatus {
    /// When the certificate in use expires, in unix seconds. `None` until there is one.
    pub not_after: Option<u64>,
    /// Why there is no newer one.
    pub problem: Option<String>,
}

enum Source {
    Files { chain: PathBuf, key: PathBuf },
    Acme(Box<Orders>),
}

/// Replaces the certificate in time. While that fails, the previous one stays in use.
pub(crate) struct CertificateKeeper {
    domain: String,
    source: Source,
    served: Certificates,
    /// From when a new certificate is ordered, in unix seconds.
    renew_at: u64,
    pub(crate) status: Arc<Mutex<CertificateStatus>>,
}

impl CertificateKeeper {
    /// Puts the certificate that is on the disk into `served`.
    pub(crate) fn open(https: &Https, served: Certificates) -> Result<Self, GatewayError> {
        let domain = https.domain.to_ascii_lowercase();
        let (source, present) = match &https.certificate {
            CertificateSource::Files { chain, key } => {
                let certificate = certificate_files::read(chain, key, &domain)?;
                (Source::Files { chain: chain.clone(), key: key.clone() }, Some(certificate))
            }
            CertificateSource::Acme { authority, data_dir } => {
                let orders = Orders::open(folder_of(data_dir, &authority.directory), authority.clone())
                    .map_err(|error| GatewayError::AcmeFolder(format!("{error:#}")))?;
                let stored = orders.stored(&domain, unix_now());
                (Source::Acme(Box::new(orders)), stored)
            }
        };
        let mut keeper = Self { domain, source, served, renew_at: 0, status: Arc::default() };
        if let Some(certificate) = present {
            keeper.install(certificate);
        }
        Ok(keeper)
    }

    /// Keeps the certificate current. Runs until it is dropped.
    pub(crate) async fn run(mut self) {
        let mut rounds = Periodic::starting_now(CHECK_INTERVAL);
        while rounds.next().await {
            match self.next_certificate().await {
                Ok(Some(certificate)) => self.install(certificate),
                Ok(None) => {}
                Err(problem) => self.report(problem),
            }
        }
    }

    async fn next_certificate(&mut self) -> Result<Option<Certificate>, String> {
        let domain = &self.domain;
        let orders = match &mut self.source {
            Source::Files { chain, key } => {
                return certificate_files::read(chain, key, domain)
                    .map(Some)
                    .map_err(|error| error.to_string());
            }
            Source::Acme(orders) => orders,
        };
        let now = unix_now();
        if now < self.renew_at {
            return Ok(None);
        }
        if !orders.is_allowed(domain, NO_LEASE, now) {
            // After a restart, the reason for the last failure is no longer known.
            let known = self.status.lock().problem.clone();
            return Err(known.unwrap_or_else(|| {
                format!("the next order for {domain} waits, since the authority limits how often it is asked")
            }));
        }
        orders.order(domain, NO_LEASE, &self.served).await.map(Some).map_err(|error| {
            format!(
                "{domain} got no certificate: {error:#}; check that it points to this machine and that port 80 is \
                 open. The order is repeated after 15 minutes, and then less often"
            )
        })
    }

    fn install(&mut self, certificate: Certificate) {
        let not_after = certificate.not_after();
        self.renew_at = renewal_time(&certificate);
        self.served.set_default(certificate);
        *self.status.lock() = CertificateStatus { not_after: Some(not_after), problem: None };
        gauge!("iono_gateway_certificate_expiry_seconds").set(not_after as f64);
    }

    fn report(&self, problem: String) {
        let mut status = self.status.lock();
        if status.problem.as_ref() != Some(&problem) {
            tracing::warn!(problem, "the gateway has no new certificate");
        }
        status.problem = Some(problem);
    }
}

/// Each authority has its own folder, so that a certificate from a trial with another one is never served.
fn folder_of(data_dir: &Path, directory: &str) -> PathBuf {
    let hash = digest(&SHA256, directory.as_bytes());
    data_dir.join("acme").join(hex::encode(&hash.as_ref()[..FOLDER_NAME_BYTES]))
}
