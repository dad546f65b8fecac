//! The body of a response. Until all of it is sent, the request counts as in flight, so an update waits before it stops
//! that replica.

use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::Bytes;
use http_body_util::Full;
use hyper::body::{Body, Frame, Incoming, SizeHint};
use iono_proxy::body::{BodyError, TimedBody};
use tokio::sync::OwnedSemaphorePermit;

use crate::backend::InFlight;
use crate::connection_pool::PooledConnection;

/// Resources that a response holds until its body is sent.
pub(crate) struct ResponseGuard {
    pub(crate) _replica: InFlight,
    pub(crate) _permit: OwnedSemaphorePermit,
    pub(crate) _connection: PooledConnection,
}

/// A response's body, from a replica or from the router itself.
pub(crate) enum ResponseBody {
    Replica { body: TimedBody, _guard: ResponseGuard },
    Text(Full<Bytes>),
}

impl ResponseBody {
    pub(crate) fn replica(body: Incoming, limit: Duration, guard: ResponseGuard) -> Self {
        Self::Replica { body: TimedBody::new(body, limit), _guard: guard }
    }

    pub(crate) fn text(text: String) -> Self {
        Self::Text(Full::from(text))
    }
}

impl Body for ResponseBody {
    type Data = Bytes;
    type Error = BodyError;

    fn poll_frame(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BodyError>>> {
        match self.get_mut() {
            Self::Replica { body, .. } => body.poll(cx),
            Self::Text(body) => Pin::new(body).poll_frame(cx).map_err(|never| match never {}),
        }
    }

    fn is_end_stream(&self) -> bool {
        match self {
            Self::Replica { body, .. } => body.body.is_end_stream(),
            Self::Text(body) => body.is_end_stream(),
        }
    }

    fn size_hint(&self) -> SizeHint {
        match self {
            Self::Replica { body, .. } => body.body.size_hint(),
            Self::Text(body) => body.size_hint(),
        }
    }
}
