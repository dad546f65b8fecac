//! Passes a replica's answer on to the visitor, each part as soon as it comes.

use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::Bytes;
use http::{Response, StatusCode, Version};
use http_body_util::Full;
use hyper::body::{Body, Frame, SizeHint};
use hyper::upgrade::OnUpgrade;
use iono_proxy::body::{BodyError, TimedBody};
use iono_proxy::{copy, headers};

use crate::attempt::AnswerBody;
use crate::delivery::ReplicaResponse;
use crate::delivery_error::DeliveryError;
use crate::load::Visit;
use crate::member::LongRequest;
use crate::pool::Connection;
use crate::rotation::Slot;

/// The body of a response to a visitor.
pub(crate) enum ResponseBody {
    Whole(Full<Bytes>),
    Streamed(Box<Streamed>),
}

/// A body that is still coming from its replica. Until its end, the request counts as in flight.
pub(crate) struct Streamed {
    body: TimedBody,
    connection: Option<Connection>,
    slot: Slot,
    _visit: Visit,
    _long_request: LongRequest,
}

impl Drop for Streamed {
    fn drop(&mut self) {
        // If the body has not ended, the connection closes by itself, which tells a model to stop.
        if let Some(connection) = self.connection.take() {
            self.slot.member.pool.give_back(connection);
        }
    }
}

/// A whole body. It keeps its request in flight until the visitor has taken it, which limits the memory that visitors
/// who do not read can fill.
struct Unsent {
    bytes: Bytes,
    _slot: Slot,
    _visit: Visit,
}

impl AsRef<[u8]> for Unsent {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl From<Bytes> for ResponseBody {
    fn from(bytes: Bytes) -> Self {
        Self::Whole(Full::new(bytes))
    }
}

/// The response for the visitor. `upgrade` is the visitor's side of a request to change the protocol.
pub(crate) fn pass_on(
    answer: ReplicaResponse,
    visit: Visit,
    upgrade: Option<OnUpgrade>,
    silence_timeout: Duration,
) -> Result<Response<ResponseBody>, DeliveryError> {
    let ReplicaResponse { mut response, slot } = answer;
    if response.status() == StatusCode::SWITCHING_PROTOCOLS {
        let visitor_side = upgrade.ok_or(DeliveryError::ReplicaFailed)?;
        let copying = copy::upgraded(visitor_side, hyper::upgrade::on(&mut response), silence_timeout);
        tokio::spawn(async move {
            slot.member.removed.run_until_cancelled(copying).await;
            drop(slot);
            drop(visit);
        });
        return Ok(response.map(|_| Bytes::new().into()));
    }
    headers::strip_hop_by_hop(response.headers_mut());
    *response.version_mut() = Version::default();
    Ok(response.map(|body| match body {
        AnswerBody::Whole(bytes) => Bytes::from_owner(Unsent { bytes, _slot: slot, _visit: visit }).into(),
        AnswerBody::Open(body, connection) => {
            let body = TimedBody::new(body, silence_timeout);
            ResponseBody::Streamed(Box::new(Streamed {
                body,
                connection: Some(connection),
                _long_request: slot.member.count_long_request(),
                slot,
                _visit: visit,
            }))
        }
    }))
}

impl Body for ResponseBody {
    type Data = Bytes;
    type Error = BodyError;

    fn poll_frame(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BodyError>>> {
        match self.get_mut() {
            Self::Whole(body) => Pin::new(body).poll_frame(cx).map_err(|never| match never {}),
            Self::Streamed(streamed) => {
                let frame = ready!(streamed.body.poll(cx));
                if matches!(frame, Some(Ok(_))) {
                    streamed.slot.member.activity.touch();
                }
                Poll::Ready(frame)
            }
        }
    }

    fn is_end_stream(&self) -> bool {
        match self {
            Self::Whole(body) => body.is_end_stream(),
            Self::Streamed(streamed) => streamed.body.body.is_end_stream(),
        }
    }

    fn size_hint(&self) -> SizeHint {
        match self {
            Self::Whole(body) => body.size_hint(),
            Self::Streamed(streamed) => streamed.body.body.size_hint(),
        }
    }
}
