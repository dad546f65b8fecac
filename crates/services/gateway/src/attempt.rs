//! One attempt to get a response from a replica, and why it can fail.
//!
//! The gateway calls [`attempt`] for the replica that it has chosen for a visitor's request, and decides from the
//! [`Failure`] whether another replica may get the request. A `Member` is a replica with its pool of connections. It
//! leaves the *rotation*, the replicas that get requests, when it fails the gateway's probes of its health.

use std::error::Error as _;
use std::time::Duration;

use bytes::Bytes;
use http::{HeaderMap, Method, Request, Response, StatusCode, Uri};
use http_body_util::BodyExt as _;
use hyper::body::{Body as _, Incoming};
use iono_proxy::body::{BodyError, root_cause};
use iono_tasks::Periodic;

use crate::delivery_error::DeliveryError;
use crate::member::Member;
use crate::pool::{Connection, WorkerId};
use crate::upload::{OutgoingBody, Upload};

/// An answer of a known length up to this is read in full before the visitor gets any of it. So its request can still be
/// repeated if the replica dies between the head and the end.
const MAX_WHOLE_ANSWER_BYTES: u64 = 1 << 20;
/// How often a request that waits for a new connection looks at the replica's probes.
const PROBES_CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// A visitor's request as replicas get it.
pub(crate) struct Outgoing {
    pub(crate) method: Method,
    pub(crate) uri: Uri,
    pub(crate) headers: HeaderMap,
    pub(crate) upload: Upload,
    /// Whether the request is idempotent and its body is kept, so that it can be sent again.
    pub(crate) is_repeatable: bool,
    /// The worker thread that serves the visitor. The request prefers a connection of the same worker.
    pub(crate) worker: WorkerId,
}

impl Outgoing {
    fn for_replica(&self, member: &Member) -> Request<OutgoingBody> {
        let mut request = Request::new(self.upload.attempt());
        *request.method_mut() = self.method.clone();
        *request.uri_mut() = self.uri.clone();
        *request.headers_mut() = self.headers.clone();
        if let Some(header) = &member.header {
            header.set(request.headers_mut());
        }
        request
    }
}

/// The body of a replica's response.
pub(crate) enum AnswerBody {
    Whole(Bytes),
    /// The body is still coming over this connection.
    Open(Incoming, Connection),
}

/// Why an attempt got no response.
pub(crate) enum Failure {
    /// Nothing of the request has reached the replica.
    NotSent(String),
    /// The connection broke, and the replica may have the request.
    Broken(String),
    /// The visitor's own body was at fault.
    Visitor(DeliveryError),
}

impl From<hyper::Error> for Failure {
    fn from(error: hyper::Error) -> Self {
        match error.source().and_then(|source| source.downcast_ref::<BodyError>()) {
            Some(BodyError::TooLarge) => Self::Visitor(DeliveryError::BodyTooLarge),
            Some(_) => Self::Visitor(DeliveryError::BadRequest),
            None => Self::Broken(format!("it broke the connection: {}", root_cause(&error))),
        }
    }
}

/// Sends the request to one replica, and waits for its answer.
pub(crate) async fn attempt(request: &Outgoing, member: &Member) -> Result<Response<AnswerBody>, Failure> {
    let mut idle = member.pool.take_idle(request.worker, request.is_repeatable);
    loop {
        let is_reused = idle.is_some();
        let connection = match idle.take() {
            Some(connection) => connection,
            // Its future is large and seldom needed, so it is kept out of this one.
            None => Box::pin(open(request.worker, member)).await.map_err(Failure::NotSent)?,
        };
        // The replica may have closed the idle connection just as it was reused, which is no fault. So the loop tries
        // once more with a new connection, if that is safe for the request.
        match exchange(request, member, connection).await {
            Err(Failure::NotSent(_)) if is_reused => {}
            Err(Failure::Broken(_)) if is_reused && request.is_repeatable => {}
            result => return result,
        }
    }
}

/// Opens a connection. It gives up when the replica leaves the rotation, since the request can still go elsewhere.
async fn open(worker: WorkerId, member: &Member) -> Result<Connection, String> {
    // A replica that fails its probes already was chosen in spite of that, so the wait for it is not cut short.
    let passed_probes = member.passes_probes();
    let leaves_rotation = async {
        let mut checks = Periodic::starting_after_pause(PROBES_CHECK_INTERVAL);
        while checks.next().await && member.passes_probes() {}
    };
    tokio::select! {
        opened = member.pool.open(worker) => opened,
        () = leaves_rotation, if passed_probes => Err("it has left the rotation".to_owned()),
    }
}

/// Sends the request over one connection. A small answer is read in full, and the connection returns to the pool.
async fn exchange(
    request: &Outgoing,
    member: &Member,
    mut connection: Connection,
) -> Result<Response<AnswerBody>, Failure> {
    let (head, body) = match connection.sender.try_send_request(request.for_replica(member)).await {
        Ok(response) => response.into_parts(),
        // Hyper gives the request back if it has sent none of it.
        Err(error) if error.message().is_some() => {
            return Err(Failure::NotSent("it closed the connection at once".to_owned()));
        }
        Err(error) => return Err(error.into_error().into()),
    };
    member.activity.touch();
    let is_small = body.size_hint().exact().is_some_and(|bytes| bytes <= MAX_WHOLE_ANSWER_BYTES);
    if !is_small || head.status == StatusCode::SWITCHING_PROTOCOLS {
        return Ok(Response::from_parts(head, AnswerBody::Open(body, connection)));
    }
    let whole = body.collect().await?.to_bytes();
    member.pool.give_back(connection);
    Ok(Response::from_parts(head, AnswerBody::Whole(whole)))
}
