//! Sends a component's wasi:http requests through the relay, with TLS from here to the server (SS-11).
//!
//! All nodes run a call, so a server gets each request several times. A *write*, which is any request but GET and HEAD,
//! therefore gets an idempotency *key*, by which the server can apply it once. The *relay* is the provider's way out of
//! the lease, and may refuse a host or a rate of requests.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use http::uri::Scheme;
use http::{HeaderValue, Method, Request, Response, Uri};
use http_body_util::BodyExt;
use iono_runner_api::{Connection, EgressError, OutboundWrite};
use parking_lot::Mutex;
use rustls::pki_types::ServerName;
use rustls::{ClientConfig, RootCertStore};
use tokio::time::timeout;
use tokio_rustls::TlsConnector;
use wasmtime_wasi_http::{Error, RequestOptions, WasiBody, WasiHttpHooks};

use super::writes::{IDEMPOTENCY_KEY, Writes};
use crate::log::log;
use crate::outbound::{Outbound, send};

const MAX_REQUESTS: u32 = 1_000;
const BODY_CHUNK_BYTES: usize = 64 << 10;

type Pending<T> = Box<dyn Future<Output = Result<T, Error>> + Send>;

/// What the requests of all calls share.
pub(super) struct Client {
    outbound: Arc<Outbound>,
    tls: TlsConnector,
}

impl Client {
    pub(super) fn new(outbound: Arc<Outbound>) -> Result<Self, rustls::Error> {
        let config =
            ClientConfig::builder_with_provider(Arc::new(rustls::crypto::aws_lc_rs::default_provider()))
                .with_safe_default_protocol_versions()?
                .with_root_certificates(RootCertStore { roots: webpki_roots::TLS_SERVER_ROOTS.into() })
                .with_no_client_auth();
        Ok(Self { outbound, tls: Arc::new(config).into() })
    }

    async fn connect(&self, url: &Uri, refusals: Option<&Refusals>) -> Result<Connection, Error> {
        let is_tls = url.scheme() == Some(&Scheme::HTTPS);
        let stream = self.outbound.open(url, if is_tls { 443 } else { 80 }).await;
        let stream = stream.map_err(|error| match error.kind() {
            io::ErrorKind::PermissionDenied => match refusals {
                Some(refusals) => refusals.note_refusal(&error.to_string()),
                None => Error::HttpRequestDenied,
            },
            io::ErrorKind::InvalidInput => Error::HttpRequestUriInvalid,
            _ => Error::DestinationUnavailable,
        })?;
        if !is_tls {
            return Ok(Box::new(stream));
        }
        let host = url.host().unwrap_or_default().trim_matches(['[', ']']);
        let name = ServerName::try_from(host.to_owned()).map_err(|_| Error::HttpRequestUriInvalid)?;
        let stream =
            self.tls.connect(name, stream).await.inspect_err(|error| log!("no TLS with {host}: {error}"));
        Ok(Box::new(stream.map_err(Error::Tls)?))
    }

    async fn exchange(
        &self,
        request: Request<WasiBody>,
        options: RequestOptions,
        refusals: Option<&Refusals>,
    ) -> Result<(Response<WasiBody>, Pending<()>), Error> {
        let url = request.uri().clone();
        let stream =
            timeout(options.connect_timeout.unwrap_or(Duration::MAX), self.connect(&url, refusals)).await;
        let stream = stream.map_err(|_| Error::ConnectionTimeout)??;
        let sent = timeout(options.first_byte_timeout.unwrap_or(Duration::MAX), send(stream, request)).await;
        let (response, driver) = sent.map_err(|_| Error::ConnectionReadTimeout)??;
        let driver = async move { Ok(driver.await.map_err(|_| Error::ConnectionTerminated)??) };
        Ok((response.map(|body| body.map_err(Error::from).boxed_unsync()), Box::new(driver)))
    }
}

/// Keeps the rule by which a request of the call was refused. If the call then fails, its error names that rule. Of
/// several rules the first in [`EgressError`] is kept, so that all nodes name the same one.
#[derive(Default)]
struct Refusals(Mutex<Option<EgressError>>);

impl Refusals {
    fn note(&self, refusal: EgressError) {
        let mut kept = self.0.lock();
        *kept = Some(kept.map_or(refusal, |earlier| earlier.min(refusal)));
    }

    /// Notes why the relay has not connected, and returns the error that the function's code gets. `verdict` is the
    /// text of the relay's refusal.
    fn note_refusal(&self, verdict: &str) -> Error {
        let Some(refusal) = EgressError::of_verdict(verdict) else { return Error::DestinationUnavailable };
        self.note(refusal);
        if refusal == EgressError::RateLimit {
            Error::ConnectionLimitReached
        } else {
            Error::HttpRequestDenied
        }
    }
}

/// The format of the function's definition, which says how requests get their keys and their errors. All nodes of a
/// version must do the same, whatever their release.
enum Format {
    /// A key is the call's id and the request's number. Every refusal looks the same.
    First {
        call: [u8; 32],
    },
    Second {
        writes: Writes,
        refusals: Arc<Refusals>,
    },
}

/// The requests of one call.
pub(super) struct Requests {
    client: Arc<Client>,
    format: Format,
    count: u32,
}

impl Requests {
    pub(super) fn of_first_format(client: Arc<Client>, call: [u8; 32]) -> Self {
        Self { client, format: Format::First { call }, count: 0 }
    }

    pub(super) fn new(client: Arc<Client>, writes: Writes) -> Self {
        Self { client, format: Format::Second { writes, refusals: Arc::default() }, count: 0 }
    }

    /// The number of the call's requests. It includes those that the relay refused, which may differ between nodes.
    pub(super) fn count(&self) -> u32 {
        self.count
    }

    pub(super) fn refusal(&self) -> Option<EgressError> {
        let Format::Second { refusals, .. } = &self.format else { return None };
        *refusals.0.lock()
    }

    pub(super) fn writes(&self) -> Vec<OutboundWrite> {
        let Format::Second { writes, .. } = &self.format else { return Vec::new() };
        writes.list()
    }
}

impl WasiHttpHooks for Requests {
    fn send_request(
        &mut self,
        mut request: Request<WasiBody>,
        options: Option<RequestOptions>,
        _: Pending<()>,
    ) -> Pending<(Response<WasiBody>, Pending<()>)> {
        if self.count == MAX_REQUESTS {
            if let Format::Second { refusals, .. } = &self.format {
                refusals.note(EgressError::TooManyRequests);
            }
            return Box::new(async { Err(Error::HttpRequestDenied) });
        }
        self.count += 1;
        let client = self.client.clone();
        let options = options.unwrap_or_default();
        let is_write = !matches!(*request.method(), Method::GET | Method::HEAD);
        match &mut self.format {
            Format::First { call } => {
                let key = format!("0x{}-{}", hex::encode(call), self.count);
                if is_write && let Ok(key) = HeaderValue::try_from(key) {
                    request.headers_mut().entry(IDEMPOTENCY_KEY).or_insert(key);
                }
                Box::new(async move { client.exchange(request, options, None).await })
            }
            Format::Second { writes, refusals } => {
                let unkeyed = if is_write { writes.begin(&request) } else { None };
                let refusals = refusals.clone();
                Box::new(async move {
                    if let Some(write) = unkeyed
                        && let Err(error) = write.add_key(&mut request).await
                    {
                        if matches!(error, Error::HttpRequestBodySize(_)) {
                            refusals.note(EgressError::WriteTooLong);
                        }
                        return Err(error);
                    }
                    client.exchange(request, options, Some(&refusals)).await
                })
            }
        }
    }

    fn p2_outgoing_body_chunk_size(&mut self) -> usize {
        BODY_CHUNK_BYTES
    }
}
