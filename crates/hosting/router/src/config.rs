//! Configuration of a router: listeners, limits, and HTTP options of a service.

use std::net::{IpAddr, Ipv6Addr, SocketAddr};
use std::time::Duration;

use iono_proxy::HeadLimits;
use serde::{Deserialize, Serialize};

/// Listeners and limits of a router.
#[derive(Debug, Clone)]
pub struct RouterConfig {
    /// Address for HTTP; `None` disables it. Port 0 selects a free port.
    pub http: Option<SocketAddr>,
    /// Address for HTTPS; `None` disables it. Port 0 selects a free port.
    pub https: Option<SocketAddr>,
    /// The address on which exposed TCP and UDP ports are bound. By default all addresses of the machine,
    /// including IPv4.
    pub ports_address: IpAddr,
    /// Whether to pass on the `X-Forwarded-*` headers of requests instead of replacing them. Only for a router
    /// behind another router of ours.
    pub trust_forwarded: bool,
    /// Limits for all leases.
    pub limits: Limits,
}

impl Default for RouterConfig {
    fn default() -> Self {
        Self {
            http: None,
            https: None,
            ports_address: IpAddr::V6(Ipv6Addr::UNSPECIFIED),
            trust_forwarded: false,
            limits: Limits::default(),
        }
    }
}

/// Limits that are the same for all leases.
#[derive(Debug, Clone)]
pub struct Limits {
    /// Maximum number of connections to the HTTP and HTTPS listeners together.
    pub connections: usize,
    /// Maximum number of concurrent requests, TCP connections and UDP sessions of one lease.
    pub per_lease: usize,
    /// Maximum size of a request's head, in bytes.
    pub header_bytes: usize,
    /// Maximum number of header fields of a request.
    pub headers: usize,
    /// Timeout for receiving a request's head, counted from the connection or the previous response; also for a TLS
    /// handshake.
    pub header_timeout: Duration,
    /// Timeout for opening a connection to a replica.
    pub connect_timeout: Duration,
    /// How long a request waits for a replica while there is none, as during the update of a service with a
    /// volume.
    pub replica_timeout: Duration,
    /// TCP connections and upgraded requests without traffic in both directions for this long are closed.
    pub idle_timeout: Duration,
    /// UDP sessions without traffic in both directions for this long are removed. At least two minutes (RFC 4787,
    /// 4.3).
    pub udp_idle_timeout: Duration,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            connections: 16_384,
            per_lease: 1_024,
            header_bytes: HeadLimits::DEFAULT.bytes,
            headers: HeadLimits::DEFAULT.fields,
            header_timeout: HeadLimits::DEFAULT.timeout,
            connect_timeout: Duration::from_secs(2),
            replica_timeout: Duration::from_secs(10),
            idle_timeout: Duration::from_secs(3_600),
            udp_idle_timeout: Duration::from_secs(180),
        }
    }
}

/// A service's `http_options`, with the defaults of Akash's SDL.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct HttpOptions {
    /// Maximum size of a request's body, in bytes.
    pub max_body_size: u64,
    /// Maximum time without data from the replica, in milliseconds.
    pub read_timeout: u64,
    /// Maximum time without data of the request's body, in milliseconds.
    pub send_timeout: u64,
    /// Maximum number of attempts for one request; 0 means all replicas.
    pub next_tries: u32,
    /// Time after which no other replica is tried, in milliseconds; 0 means no limit.
    pub next_timeout: u64,
    /// When another replica is tried. A failed connection is always retried, since nothing was sent, unless
    /// [`RetryCase::Off`] is listed.
    pub next_cases: Vec<RetryCase>,
}

impl Default for HttpOptions {
    fn default() -> Self {
        Self {
            max_body_size: 1 << 20,
            read_timeout: 60_000,
            send_timeout: 60_000,
            next_tries: 3,
            next_timeout: 0,
            next_cases: vec![RetryCase::Error, RetryCase::Timeout],
        }
    }
}

/// When a request is retried on another replica. Only requests with idempotent methods (RFC 9110) are.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum RetryCase {
    /// The connection failed.
    Error,
    /// The replica did not answer in time.
    Timeout,
    /// The replica answered with status 500.
    #[serde(rename = "500")]
    Http500,
    /// The replica answered with status 502.
    #[serde(rename = "502")]
    Http502,
    /// The replica answered with status 503.
    #[serde(rename = "503")]
    Http503,
    /// The replica answered with status 504.
    #[serde(rename = "504")]
    Http504,
    /// The replica answered with status 403.
    #[serde(rename = "403")]
    Http403,
    /// The replica answered with status 404.
    #[serde(rename = "404")]
    Http404,
    /// The replica answered with status 429.
    #[serde(rename = "429")]
    Http429,
    /// No request is retried.
    Off,
}

impl RetryCase {
    /// The HTTP status of this case.
    #[must_use]
    pub fn status(self) -> Option<u16> {
        match self {
            Self::Http500 => Some(500),
            Self::Http502 => Some(502),
            Self::Http503 => Some(503),
            Self::Http504 => Some(504),
            Self::Http403 => Some(403),
            Self::Http404 => Some(404),
            Self::Http429 => Some(429),
            Self::Error | Self::Timeout | Self::Off => None,
        }
    }
}

impl HttpOptions {
    /// Whether retries are enabled.
    pub(crate) fn retries_enabled(&self) -> bool {
        !self.next_cases.contains(&RetryCase::Off)
    }

    /// Whether a request is retried in this case.
    pub(crate) fn retries_on(&self, case: RetryCase) -> bool {
        self.next_cases.contains(&case) && self.retries_enabled()
    }

    /// Whether a request is retried after a response with this status.
    pub(crate) fn retries_on_status(&self, status: u16) -> bool {
        self.next_cases.iter().any(|case| case.status() == Some(status) && self.retries_on(*case))
    }
}
