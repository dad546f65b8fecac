//! Receives visitors' requests: checks their keys, finds a replica for them, and counts them.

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

    async fn forward(
        &self,
        mut request: Request<Incoming>,
        peer: &Peer,
        arrived: Instant,
    ) -> Result<Response<ResponseBody>, DeliveryError> {
        let Shared { config, rotation, load, .. } = &*self.shared;
        self.admit(&mut request)?;
        let protocol =
            headers::upgrade_of(request.headers()).filter(|_| request.version() == Version::HTTP_11);
        let upgrade = protocol.is_some().then(|| hyper::upgrade::on(&mut request));
        let (mut head, body) = request.into_parts();
        set_host(&mut head)?;
        headers::prepare_for_replica(
            &mut head,
            (!config.trust_forwarded).then_some(&peer.forwarded),
            protocol,
        );
        let uri = headers::replica_uri(&head.uri, None).map_err(|_| DeliveryError::BadRequest)?;

        // From here on the request counts as load, and can make the controller order a replica.
        let visit = load.begin_visit(arrived);
        let limits = TimeLimits { deadline: arrived + config.max_wait, silence: config.silence_timeout };
        let is_repeatable = head.method.is_idempotent() && Upload::keeps(&body);
        let slot = match rotation.pick(&[], Tolerance { unhealthy: true, draw: true }, arrived) {
            Some(slot) => slot,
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
