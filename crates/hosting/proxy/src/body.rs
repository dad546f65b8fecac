//! What bodies of proxied requests and responses have in common: they fail when they stall.

use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::Bytes;
use hyper::body::{Body as _, Frame, Incoming};
use tokio::time::{Instant, Sleep};

/// Why a body ended early.
#[derive(Debug, thiserror::Error)]
pub enum BodyError {
    /// It exceeds its limit.
    #[error("the request's body is larger than the service allows")]
    TooLarge,
    /// Its sender was silent for this long.
    #[error("no byte came for {0:?}")]
    Stalled(Duration),
    /// An earlier attempt has taken it.
    #[error("the body was sent to another replica already")]
    AlreadySent,
    /// Its connection broke.
    #[error(transparent)]
    Broken(#[from] hyper::Error),
}

/// A body that fails when its sender sends nothing for too long. Time in which the body is not read does not
/// count.
pub struct TimedBody {
    /// The body itself.
    pub body: Incoming,
    limit: Duration,
    /// Created at the first wait, so that short bodies need no timer.
    sleep: Option<Pin<Box<Sleep>>>,
    waiting: bool,
}

impl TimedBody {
    /// Wraps a body. `limit` is the longest silence of the sender.
    pub fn new(body: Incoming, limit: Duration) -> Self {
        Self { body, limit, sleep: None, waiting: false }
    }

    /// Polls for the next frame.
    #[inline]
    pub fn poll(&mut self, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, BodyError>>> {
        match Pin::new(&mut self.body).poll_frame(cx) {
            Poll::Ready(frame) => {
                self.waiting = false;
                Poll::Ready(frame.map(|frame| frame.map_err(BodyError::Broken)))
            }
            Poll::Pending => {
                let limit = self.limit;
                let sleep = self.sleep.get_or_insert_with(|| Box::pin(tokio::time::sleep(limit)));
                if !self.waiting {
                    self.waiting = true;
                    sleep.as_mut().reset(Instant::now() + limit);
                }
                ready!(Future::poll(sleep.as_mut(), cx));
                Poll::Ready(Some(Err(BodyError::Stalled(self.limit))))
            }
        }
    }
}

/// The innermost error, which has the most specific message.
pub fn root_cause(error: &hyper::Error) -> &(dyn std::error::Error + 'static) {
    let mut root_cause: &(dyn std::error::Error + 'static) = error;
    while let Some(next) = root_cause.source() {
        root_cause = next;
    }
    root_cause
}
