//! The certificate with which the server answers other machines.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use iono_client::{Error, ErrorContext as _, ErrorKind, Result};
use iono_tasks::Periodic;
use parking_lot::Mutex;
use rustls::ServerConfig;
use rustls::crypto::aws_lc_rs;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};

/// Interval at which the certificate's files are read again. A certificate is renewed weeks before its end.
const RELOAD_INTERVAL: Duration = Duration::from_secs(600);

/// A certificate in PEM files, which are read again while the server runs.
pub struct Certificate {
    chain_file: PathBuf,
    key_file: PathBuf,
    config: Mutex<Arc<ServerConfig>>,
}

impl Certificate {
    /// Reads the certificate with those of its issuers, and its key.
    pub fn read(chain_file: PathBuf, key_file: PathBuf) -> Result<Self> {
        let config = Mutex::new(read_config(&chain_file, &key_file)?);
        Ok(Self { chain_file, key_file, config })
    }

    pub(crate) fn config(&self) -> Arc<ServerConfig> {
        Arc::clone(&self.config.lock())
    }

    /// Takes a renewed certificate from the files. It never returns.
    pub(crate) async fn keep_current(&self, warn: &(dyn Fn(&str) + Sync)) {
        let mut rounds = Periodic::starting_after_pause(RELOAD_INTERVAL);
        while rounds.next().await {
            match read_config(&self.chain_file, &self.key_file) {
                Ok(config) => *self.config.lock() = config,
                Err(failure) => warn(&format!("the earlier certificate stays in use: {failure}")),
            }
        }
    }
}

fn read_config(chain_file: &Path, key_file: &Path) -> Result<Arc<ServerConfig>> {
    let chain = iono_private_files::read_bytes(chain_file, ErrorKind::Setup)?;
    let chain: Option<Vec<_>> = CertificateDer::pem_slice_iter(&chain).map(Result::ok).collect();
    let chain =
        chain.filter(|chain| !chain.is_empty()).ok_or_else(|| lacks(chain_file, "certificate in PEM"))?;
    // The parser's own message may quote a line of the key.
    let key = PrivateKeyDer::from_pem_slice(&iono_private_files::read_bytes(key_file, ErrorKind::Setup)?);
    let key = key.map_err(|_| lacks(key_file, "private key in PEM without a passphrase"))?;

    let builder = ServerConfig::builder_with_provider(Arc::new(aws_lc_rs::default_provider()));
    let builder = builder.with_safe_default_protocol_versions();
    let config = builder.and_then(|builder| builder.with_no_client_auth().with_single_cert(chain, key));
    config.map(Arc::new).or_fail(ErrorKind::Setup, "the certificate cannot be used with this key")
}

fn lacks(file: &Path, what: &str) -> Error {
    Error::new(ErrorKind::Setup, format!("{} has no {what}", file.display()))
}
