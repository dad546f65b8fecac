//! Proxies HTTP requests: finds the service by host, selects a replica by load, retries on another one after a
//! failure, and supports upgrades (WebSocket).
//!
//! A *target* is the service behind a host name, with its replicas and the tenant's options for HTTP. A *search* goes
//! through those replicas for one request. In the *takeover*, the first minute after a restart, a request waits for a
//! route or certificate that is not back yet.

use std::sync::Arc;
use std::time::Duration;

use http::{Method, Request, Response, StatusCode, Version};
use hyper::body::{Body, Incoming};
use hyper::upgrade::OnUpgrade;
use iono_proxy::tls::Certificates;
use iono_proxy::{Handler, HeadLimits, Peer, copy, headers};
use metrics::{Counter, counter};
use tokio::sync::OwnedSemaphorePermit;

use crate::attempt::{Failure, attempt};
use crate::backend::{InFlight, Search};
use crate::connection_pool::{ConnectionMode, ConnectionPool, PooledConnection};
use crate::replica_request::ReplicaRequest;
use crate::response_body::{ResponseBody, ResponseGuard};
use crate::routing_error::{RoutingError, refuse};
use crate::table::{RoutingTable, Target};
use crate::takeover::Takeover;
use crate::{HttpLimit, LimitHit, Limits};

/// The HTTP proxy of one worker, shared by its connections.
pub(crate) struct Proxy {
    table: Arc<RoutingTable>,
    certificates: Certificates,
    limits: Limits,
    takeover: Takeover,
    /// Whether a request's own `X-Forwarded-*` headers are passed on: [`crate::RouterConfig::trust_forwarded`].
    trust_forwarded: bool,
    connections: Arc<ConnectionPool>,
    /// Metrics of responses by the first digit of their status.
    responses: [Counter; 6],
}

impl Handler for Proxy {
    type Body = ResponseBody;

    const CONNECTIONS_METRIC: &'static str = "iono_router_connections";
    const REFUSED_METRIC: &'static str = "iono_router_refused_total";

    fn head_limits(&self) -> HeadLimits {
        let limits = &self.limits;
        HeadLimits { bytes: limits.header_bytes, fields: limits.headers, timeout: limits.header_timeout }
    }

    async fn wait_for_certificate(&self, host: &str) {
        self.takeover.wait_until(|| self.certificates.covers(host)).await;
    }

    async fn serve(&self, request: Request<Incoming>, peer: &Peer) -> Response<ResponseBody> {
        let answer = self.forward(request, peer).await.unwrap_or_else(RoutingError::into_response);
        let class = usize::from(answer.status().as_u16() / 100);
        self.responses.get(class).unwrap_or(&self.responses[0]).increment(1);
        answer
    }
}

impl Proxy {
    pub(crate) fn new(
        table: Arc<RoutingTable>,
        certificates: Certificates,
        limits: Limits,
        takeover: Takeover,
        trust_forwarded: bool,
    ) -> Self {
        let connections = ConnectionPool::new(&limits);
        let responses = ["other", "1xx", "2xx", "3xx", "4xx", "5xx"]
            .map(|class| counter!("iono_router_http_requests_total", "class" => class));
        Self { table, certificates, limits, takeover, trust_forwarded, connections, responses }
    }

    async fn forward(
        &self,
        request: Request<Incoming>,
        peer: &Peer,
    ) -> Result<Response<ResponseBody>, RoutingError> {
        let host = headers::host_of(&request).or_else(|reason| refuse(StatusCode::BAD_REQUEST, reason))?;
        if self.is_misdirected(peer, &host) {
            return refuse(StatusCode::MISDIRECTED_REQUEST, "this connection was opened for another host");
        }

        // The router itself answers a certificate authority's HTTP-01 challenge.
        if let Some(answer) = self.certificates.challenge_answer(request.uri().path()) {
            return Ok(Response::new(ResponseBody::text(answer)));
        }

        // Finds the service, and checks the request against its limits.
        let Some(target) = self.target_of(&host).await else {
            if !self.table.is_loaded() {
                return refuse(
                    StatusCode::SERVICE_UNAVAILABLE,
                    "this provider has only just started; try again",
                );
            }
            return refuse(StatusCode::NOT_FOUND, format!("nothing is deployed at {host}"));
        };
        if request.method() == Method::CONNECT {
            return refuse(StatusCode::METHOD_NOT_ALLOWED, "CONNECT is not served here");
        }
        let Ok(permit) = Arc::clone(&target.permits).try_acquire_owned() else {
            return refuse(StatusCode::SERVICE_UNAVAILABLE, "the service has too many requests under way");
        };
        let max_body_size = target.options.max_body_size;
        if request.body().size_hint().lower() > max_body_size {
            return Err(self.over_limit(&host, &target, HttpLimit::BodySize(max_body_size)));
        }
        let forwarded = (!self.trust_forwarded).then_some(&peer.forwarded);
        let mut request = ReplicaRequest::new(request, &host, forwarded, &target.options);
        self.send(&mut request, &target, permit).await
    }

    /// A TLS connection serves only the hosts of the certificate with which it was opened. Without TLS, or without a
    /// server name in the handshake, it serves any host.
    fn is_misdirected(&self, peer: &Peer, host: &str) -> bool {
        let Some(Some(server_name)) = &peer.tls else { return false };
        server_name != host && !self.certificates.share_certificate(server_name, host)
    }

    /// The service of a host. In the first minute after a restart, this waits for a route that is not back yet.
    async fn target_of(&self, host: &str) -> Option<Arc<Target>> {
        if let Some(target) = self.table.host(host) {
            return Some(target);
        }
        self.takeover.wait_until(|| self.table.host(host).is_some()).await;
        self.table.host(host)
    }

    /// Sends the request to a replica, and to further ones until one responds or no retry is allowed.
    async fn send(
        &self,
        request: &mut ReplicaRequest<'_>,
        target: &Target,
        permit: OwnedSemaphorePermit,
    ) -> Result<Response<ResponseBody>, RoutingError> {
        let host = request.host;
        let options = &target.options;
        let mut search = Search::new(self.limits.replica_timeout);
        let mut last_error =
            RoutingError(StatusCode::SERVICE_UNAVAILABLE, "the service has no replica ready".into());
        loop {
            let Some(replica) = search.next(&target.pool).await else { return Err(last_error) };
            let has_attempts_left = may_retry(target, &search);
            let result = self.try_replica(request, &replica, target).await;
            match result {
                Ok((answer, connection)) => {
                    let can_send_again = has_attempts_left && request.may_repeat();
                    let retries = can_send_again && options.retries_on_status(answer.status().as_u16());
                    if !retries {
                        let guard =
                            ResponseGuard { _replica: replica, _permit: permit, _connection: connection };
                        let client_side = request.client_side.take();
                        return Ok(self.answer(answer, client_side, guard, options.read_timeout));
                    }
                    last_error = RoutingError(answer.status(), "every replica answered with an error".into());
                }
                Err(_) if request.body.too_large() => {
                    return Err(self.over_limit(host, target, HttpLimit::BodySize(options.max_body_size)));
                }
                Err(failure) => {
                    record_connect_failure(&failure, &replica, target, &mut search);
                    let is_retry_allowed =
                        !request.body.started() && failure.allows_retry(options, request.may_repeat());
                    last_error = self.error_response(failure, host, target);
                    if !has_attempts_left || !is_retry_allowed {
                        return Err(last_error);
                    }
                }
            }
            counter!("iono_router_http_retries_total").increment(1);
        }
    }

    /// Sends the request to one replica. If a reused connection breaks, the service may have closed it as idle at that
    /// moment, so the same replica is tried once more over a new one.
    async fn try_replica(
        &self,
        request: &mut ReplicaRequest<'_>,
        replica: &InFlight,
        target: &Target,
    ) -> Result<(Response<Incoming>, PooledConnection), Failure> {
        let mode = request.mode;
        let answer = attempt(&self.connections, request, replica, target, mode).await;
        let has_reused_connection_broken =
            mode == ConnectionMode::Reuse && matches!(answer, Err(Failure::Broken(_)));
        if has_reused_connection_broken && !request.body.started() {
            return attempt(&self.connections, request, replica, target, ConnectionMode::New).await;
        }
        answer
    }

    /// The answer to the client if no further replica is tried after this failure.
    fn error_response(&self, failure: Failure, host: &str, target: &Target) -> RoutingError {
        match failure {
            Failure::Timeout => {
                self.over_limit(host, target, HttpLimit::ReadTimeout(target.options.read_timeout))
            }
            other => other.into(),
        }
    }

    /// The answer to a request that exceeds a limit; the tenant is told too.
    fn over_limit(&self, host: &str, target: &Target, limit: HttpLimit) -> RoutingError {
        // Nobody may be listening.
        drop(self.table.limit_hits.send(LimitHit { lease: target.lease, host: host.to_owned(), limit }));
        let status = match limit {
            HttpLimit::BodySize(_) => StatusCode::PAYLOAD_TOO_LARGE,
            HttpLimit::ReadTimeout(_) => StatusCode::GATEWAY_TIMEOUT,
        };
        RoutingError(status, limit.to_string().into())
    }

    /// Turns a replica's response into the client's. After an upgrade, a task copies between both connections.
    fn answer(
        &self,
        mut answer: Response<Incoming>,
        client_side: Option<OnUpgrade>,
        guard: ResponseGuard,
        read_timeout: u64,
    ) -> Response<ResponseBody> {
        if answer.status() == StatusCode::SWITCHING_PROTOCOLS {
            let Some(client_side) = client_side else {
                let mut error =
                    Response::new(ResponseBody::text("the service changed protocols unasked\n".to_owned()));
                *error.status_mut() = StatusCode::BAD_GATEWAY;
                return error;
            };
            let replica_side = hyper::upgrade::on(&mut answer);
            let idle = self.limits.idle_timeout;
            tokio::spawn(async move {
                let _guard = guard;
                copy::upgraded(client_side, replica_side, idle).await;
            });
            let (head, _) = answer.into_parts();
            return Response::from_parts(head, ResponseBody::text(String::new()));
        }
        let (mut head, body) = answer.into_parts();
        headers::strip_hop_by_hop(&mut head.headers);
        head.version = Version::default();
        Response::from_parts(head, ResponseBody::replica(body, Duration::from_millis(read_timeout), guard))
    }
}

/// Records a replica that has accepted no connection, in the service's pool and, after a timeout, in this search.
fn record_connect_failure(failure: &Failure, replica: &InFlight, target: &Target, search: &mut Search) {
    let InFlight(backend) = replica;
    if matches!(failure, Failure::Connect(_) | Failure::ConnectTimeout) {
        target.pool.record_failure(backend);
    }
    if matches!(failure, Failure::ConnectTimeout) {
        search.record_timeout(backend);
    }
}

/// Whether the service's `next_tries` and `next_timeout` leave room for another attempt. In both, 0 means no limit.
fn may_retry(target: &Target, search: &Search) -> bool {
    let options = &target.options;
    let max_tries = usize::try_from(options.next_tries).unwrap_or(usize::MAX);
    let has_tries_left = max_tries == 0 || search.tries() < max_tries;
    let has_time_left =
        options.next_timeout == 0 || search.elapsed() < Duration::from_millis(options.next_timeout);
    has_tries_left && has_time_left
}
