//! Errors of a gateway's settings and start.

use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;

use iono_proxy::tls::CertificateError;

/// Why a gateway cannot start, or a setting is refused.
#[derive(Debug, thiserror::Error)]
pub enum GatewayError {
    /// There is neither an address for HTTP nor one for HTTPS.
    #[error("the gateway has no address to listen on; give it one for HTTP or for HTTPS")]
    NoListener,
    /// An address is in use, or not allowed.
    #[error("the gateway cannot listen on {address}: {reason}; free that address, or choose another")]
    Listen {
        /// The address from the gateway's settings.
        address: SocketAddr,
        /// The system's error.
        reason: io::Error,
    },
    /// The domain is no host name.
    #[error("{0:?} is no domain; write a name such as api.example.com")]
    Domain(String),
    /// ACME is asked for without a listener for its challenges.
    #[error("a certificate authority checks the domain over HTTP; let the gateway listen on port 80 too")]
    AcmeWithoutHttp,
    /// The authority's URL is not one of HTTPS.
    #[error("{0:?} is not the directory of a certificate authority; write an https:// URL")]
    AcmeDirectory(String),
    /// The folder for the account and the certificates cannot be used.
    #[error("the gateway cannot store certificates: {0}")]
    AcmeFolder(String),
    /// A file of the certificate cannot be read.
    #[error("{} cannot be read: {reason}; check the path and its permissions", path.display())]
    CertificateFile {
        /// The file's path from the gateway's settings.
        path: PathBuf,
        /// The system's error.
        reason: io::Error,
    },
    /// The files are no certificate with its key.
    #[error(transparent)]
    Certificate(#[from] CertificateError),
    /// The certificate does not name the domain.
    #[error("the certificate is not valid for {0}; give one that names this domain")]
    OtherDomain(String),
    /// The certificate's time is over.
    #[error("the certificate for {0} has expired; replace its files")]
    Expired(String),
    /// The text is no path of a URL.
    #[error("{0:?} is no path to probe; write one that begins with a slash, such as /health")]
    ProbePath(String),
    /// The header cannot be sent. The text leaves out its value, which is a secret.
    #[error("the header {0:?} cannot be sent; its name has to be one word, and its value one line")]
    Header(String),
    /// The worker threads cannot be started.
    #[error("the gateway cannot start its threads: {0}")]
    Workers(io::Error),
}
