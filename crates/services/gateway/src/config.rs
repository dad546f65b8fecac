//! The settings of a gateway.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use iono_acme::{AuthoritySettings, is_host_name};
use iono_time::HOUR;

use crate::access::Access;
use crate::certificate_files;
use crate::error::GatewayError;

/// Listeners and limits of a gateway.
#[derive(Debug, Clone)]
pub struct GatewayConfig {
    /// Address for HTTP. Port 0 selects a free port. With HTTPS, requests for the domain are redirected there.
    pub http: Option<SocketAddr>,
    /// Address and certificate for HTTPS.
    pub https: Option<Https>,
    /// Who may send requests at first.
    pub access: Access,
    /// Whether to pass on the `X-Forwarded-*` headers of requests. Only for a gateway behind a provider's router.
    pub trust_forwarded: bool,
    /// How long a request waits for a replica before it gets status 503.
    pub max_wait: Duration,
    /// How many requests may wait at once.
    pub max_waiting: usize,
    /// How many requests a replica gets at once. Each needs a connection, and a provider forwards 256 for one tenant.
    pub max_in_flight_per_replica: usize,
    /// Maximum size of a request's body.
    pub max_body_bytes: u64,
    /// A request, a stream or a WebSocket is given up when nothing was transferred for this long.
    pub silence_timeout: Duration,
}

impl Default for GatewayConfig {
    fn default() -> Self {
        Self {
            http: None,
            https: None,
            access: Access::Open,
            trust_forwarded: false,
            max_wait: Duration::from_secs(120),
            max_waiting: 256,
            max_in_flight_per_replica: 200,
            max_body_bytes: 100 << 20,
            silence_timeout: Duration::from_secs(HOUR),
        }
    }
}

/// An own domain with HTTPS.
#[derive(Debug, Clone)]
pub struct Https {
    /// The address for HTTPS. Port 0 selects a free port.
    pub listen: SocketAddr,
    /// The name that visitors use.
    pub domain: String,
    /// Where its certificate comes from.
    pub certificate: CertificateSource,
}

/// Where the certificate of a domain comes from.
#[derive(Debug, Clone)]
pub enum CertificateSource {
    /// PEM files, which are read again when they change.
    Files {
        /// The domain's certificate, followed by those of its issuers.
        chain: PathBuf,
        /// The file with the certificate's private key.
        key: PathBuf,
    },
    /// A certificate authority, to whose terms of service the user has agreed.
    Acme {
        /// The certificate authority that issues the certificate.
        authority: AuthoritySettings,
        /// The account and the certificate are stored below this folder.
        data_dir: PathBuf,
    },
}

impl GatewayConfig {
    /// Checks what can be checked without opening a socket or writing a file.
    ///
    /// # Errors
    /// The first setting that cannot work.
    pub fn validate(&self) -> Result<(), GatewayError> {
        let Some(https) = &self.https else {
            return self.http.map(drop).ok_or(GatewayError::NoListener);
        };
        if !is_host_name(&https.domain) {
            return Err(GatewayError::Domain(https.domain.clone()));
        }
        match &https.certificate {
            CertificateSource::Files { chain, key } => {
                certificate_files::read(chain, key, &https.domain).map(drop)
            }
            CertificateSource::Acme { .. } if self.http.is_none() => Err(GatewayError::AcmeWithoutHttp),
            CertificateSource::Acme { authority, .. } if !authority.directory.starts_with("https://") => {
                Err(GatewayError::AcmeDirectory(authority.directory.clone()))
            }
            CertificateSource::Acme { .. } => Ok(()),
        }
    }
}
