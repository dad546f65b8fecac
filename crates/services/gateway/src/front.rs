//! Receives visitors' requests: checks their keys, finds a replica for them, and counts them.
//!
//! Each worker thread has a [`Front`]. It answers a few requests itself, such as a certificate authority's challenge.
//! Any other request is checked, and then counts as a *visit* in the load by which the controller scales the service.
//! The *rotation*, the set of replicas with their health, gives it a *slot*: a place among the requests that one
//! replica takes at once. Without a free slot the request waits. A `Delivery` then sends it, and the replica's answer
//! is passed on.

use std::sync::Arc;

use bytes::Bytes;
use http::header::{HOST, HeaderValue};
use http::{Method, Request, Response, Version, request};
use hyper::body::{Body as _, Incoming};
use iono_proxy::tls::Certificates;
use iono_proxy::{Handler, HeadLimits, Peer, headers};
use metrics::{Counter, counter};
use parking_lot::RwLock;
use tokio::time::Instant;

use crate::access::Access;
use crate::attempt::Outgoing;
use crate::choice::Tolerance;
use crate::config::GatewayConfig;
use crate::delivery::{Delivery, TimeLimits};
use crate::delivery_error::DeliveryError;
use crate::load::LoadMeter;
use crate::pool::WorkerId;
use crate::preflight;
use crate::redirect::Redirect;
use crate::response::{ResponseBody, pass_on};
use crate::rotation::Rotation;
use crate::upload::Upload;

/// What all workers of a gateway share.
pub(crate) struct Shared {
    pub(crate) config: GatewayConfig,
    pub(crate) access: RwLock<Access>,
    pub(crate) rotation: Arc<Rotation>,
    pub(crate) load: LoadMeter,
    pub(crate) certificates: Certificates,
    pub(crate) redirect: Option<Redirect>,
}

/// The gateway's part on one worker thread.
pub(crate) struct Front {
    shared: Arc<Shared>,
    pub(crate) worker: WorkerId,
    /// Counts responses by the first digit of their status.
    responses: [Counter; 6],
    /// Sums the time until the heads of responses.
    response_microseconds: Counter,
}

impl Handler for Front {
    type Body = ResponseBody;

    const CONNECTIONS_METRIC: &'static str = "iono_gateway_connections";
    const REFUSED_METRIC: &'static str = "iono_gateway_refused_connections_total";

    fn head_limits(&self) -> HeadLimits {
        HeadLimits::DEFAULT
    }

    async fn serve(&self, request: Request<Incoming>, peer: &Peer) -> Response<ResponseBody> {
        let arrived = Instant::now();
        let response = match self.own_answer(&request, peer) {
            Some(response) => response.map(ResponseBody::from),
            None => match self.forward(request, peer, arrived).await {
                Ok(response) => response,
                Err(error) => error.into_response().map(ResponseBody::from),
            },
        };
        let class = usize::from(response.status().as_u16() / 100);
        self.responses.get(class).unwrap_or(&self.responses[0]).increment(1);
        self.response_microseconds.increment(u64::try_from(arrived.elapsed().as_micros()).unwrap_or(0));
        response
    }
}

impl Front {
    pub(crate) fn new(shared: Arc<Shared>, worker: WorkerId) -> Self {
        let responses = ["other", "1xx", "2xx", "3xx", "4xx", "5xx"]
            .map(|class| counter!("iono_gateway_responses_total", "class" => class));
        let response_microseconds = counter!("iono_gateway_response_microseconds_total");
        Self { shared, worker, responses, response_microseconds }
    }

    /// The answers that need no key and no replica.
    fn own_answer(&self, request: &Request<Incoming>, peer: &Peer) -> Option<Response<Bytes>> {
        if let Some(answer) = self.answer_without_tls(request, peer) {
            return Some(answer);
        }
        // A browser's CORS preflight never has the API key, so a gateway that demands keys answers it itself.
        preflight::answer(request).filter(|_| *self.shared.access.read() != Access::Open)
    }

    /// The answer to a certificate authority's challenge, or a redirect to HTTPS.
    fn answer_without_tls(&self, request: &Request<Incoming>, peer: &Peer) -> Option<Response<Bytes>> {
        if peer.tls.is_some() {
            return None;
        }
        match self.shared.certificates.challenge_answer(request.uri().path()) {
            Some(answer) => Some(Response::new(answer.into())),
            None => self.shared.redirect.as_ref()?.answer(request),
        }
    }

    /// Has a replica answer the request.
    async fn forward(
        &self,
        mut request: Request<Incoming>,
        peer: &Peer,
        arrived: Instant,
    ) -> Result<Response<ResponseBody>, DeliveryError> {
        let Shared { config, rotation, load, .. } = &*self.shared;
        self.admit(&mut request)?;
        // The protocol that the visitor wants to switch to, such as WebSocket. Only HTTP/1.1 can switch.
        let protocol =
            headers::upgrade_of(request.headers()).filter(|_| request.version() == Version::HTTP_11);
        let upgrade = protocol.is_some().then(|| hyper::upgrade::on(&mut request));
        let (mut head, body) = request.into_parts();
        set_host(&mut head)?;
        // Behind a provider's router, the request's own `X-Forwarded-*` headers are passed on.
        let replacing_forwarded = (!config.trust_forwarded).then_some(&peer.forwarded);
        headers::prepare_for_replica(&mut head, replacing_forwarded, protocol);
        let uri = headers::replica_uri(&head.uri, None).map_err(|_| DeliveryError::BadRequest)?;

        // From here on the request counts as load, and can make the controller order a replica.
        let visit = load.begin_visit(arrived);
        let limits = TimeLimits { deadline: arrived + config.max_wait, silence: config.silence_timeout };
        // A request can be sent a second time only if its body is kept.
        let is_repeatable = head.method.is_idempotent() && Upload::keeps(&body);
        // No replica was tried yet. The request may go to an unhealthy one, since the probes may be wrong. It may also
        // go by the toss of a coin to one whose last requests have failed, which shows whether that is at fault.
        let tolerance = Tolerance { unhealthy: true, draw: true };
        let slot = match rotation.pick(&[], tolerance, arrived) {
            Some(slot) => slot,
            // Its future is large and seldom needed, so it is kept out of this one.
            None => Box::pin(rotation.wait_for_slot(&visit, limits.deadline)).await?,
        };
        // The body is read only now, so the places at replicas also limit the memory for bodies.
        let upload = Upload::receive(body, config.max_body_bytes).await?;
        let outgoing = Outgoing {
            method: head.method,
            uri,
            headers: head.headers,
            upload,
            is_repeatable,
            worker: self.worker,
        };
        let answer = Delivery::new(rotation, &visit, &outgoing, limits).run(slot).await?;
        pass_on(answer, visit, upgrade, config.silence_timeout)
    }

    /// Refuses a request that lacks a required API key, asks for a tunnel, or announces too large a body.
    fn admit(&self, request: &mut Request<Incoming>) -> Result<(), DeliveryError> {
        if !self.shared.access.read().admit(request.headers_mut()) {
            return Err(DeliveryError::InvalidApiKey);
        }
        if request.method() == Method::CONNECT {
            return Err(DeliveryError::BadRequest);
        }
        if request.body().size_hint().lower() > self.shared.config.max_body_bytes {
            return Err(DeliveryError::BodyTooLarge);
        }
        Ok(())
    }
}

/// Sets the `Host` header. HTTP/2 has the host in the URI, and replicas expect it in a header.
fn set_host(head: &mut request::Parts) -> Result<(), DeliveryError> {
    if !head.headers.contains_key(HOST) {
        let host = head.uri.authority().and_then(|authority| HeaderValue::from_str(authority.as_str()).ok());
        head.headers.insert(HOST, host.ok_or(DeliveryError::BadRequest)?);
    }
    Ok(())
}
