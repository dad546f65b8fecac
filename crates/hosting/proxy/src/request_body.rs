//! The body of a proxied request. It can go to another replica as long as nothing of it was sent.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::Bytes;
use hyper::body::{Body, Frame, Incoming, SizeHint};
use parking_lot::Mutex;

use crate::activity::Activity;
use crate::body::{BodyError, TimedBody};

/// A request's body, shared by all attempts to send the request.
pub struct RequestBody {
    slot: Mutex<Option<Incoming>>,
    max_bytes: u64,
    send_timeout: Duration,
    too_large: AtomicBool,
    started: AtomicBool,
    /// When a part of the body was last read.
    pub activity: Activity,
}

impl RequestBody {
    /// Wraps a request's body of at most `max_bytes`. `send_timeout` is the longest silence of the client.
    pub fn new(body: Incoming, max_bytes: u64, send_timeout: Duration) -> Arc<Self> {
        Arc::new(Self {
            slot: Mutex::new(Some(body)),
            max_bytes,
            send_timeout,
            too_large: AtomicBool::new(false),
            started: AtomicBool::new(false),
            activity: Activity::default(),
        })
    }

    /// Whether part of the body may have reached a replica.
    pub fn started(&self) -> bool {
        self.started.load(SeqCst)
    }

    /// Whether the body was larger than allowed.
    pub fn too_large(&self) -> bool {
        self.too_large.load(SeqCst)
    }

    /// The body for one attempt.
    pub fn attempt(self: &Arc<Self>) -> AttemptBody {
        AttemptBody { upload: Arc::clone(self), taken: None, sent: 0 }
    }
}

/// A request's body in one attempt. It takes the real body only when the connection starts to send it.
pub struct AttemptBody {
    upload: Arc<RequestBody>,
    taken: Option<TimedBody>,
    sent: u64,
}

impl Body for AttemptBody {
    type Data = Bytes;
    type Error = BodyError;

    #[inline]
    fn poll_frame(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BodyError>>> {
        let this = self.get_mut();
        if this.taken.is_none() {
            let body = this.upload.slot.lock().take();
            let Some(body) = body else { return Poll::Ready(Some(Err(BodyError::AlreadySent))) };
            this.upload.started.store(true, SeqCst);
            this.taken = Some(TimedBody::new(body, this.upload.send_timeout));
        }
        let Some(timed) = this.taken.as_mut() else { return Poll::Ready(None) };
        let frame = ready!(timed.poll(cx));
        this.upload.activity.touch();
        if let Some(Ok(frame)) = &frame
            && let Some(data) = frame.data_ref()
        {
            this.sent = this.sent.saturating_add(u64::try_from(data.len()).unwrap_or(u64::MAX));
            if this.sent > this.upload.max_bytes {
                this.upload.too_large.store(true, SeqCst);
                return Poll::Ready(Some(Err(BodyError::TooLarge)));
            }
        }
        Poll::Ready(frame)
    }

    #[inline]
    fn is_end_stream(&self) -> bool {
        match &self.taken {
            Some(timed) => timed.body.is_end_stream(),
            None => self.upload.slot.lock().as_ref().is_some_and(Body::is_end_stream),
        }
    }

    #[inline]
    fn size_hint(&self) -> SizeHint {
        match &self.taken {
            Some(timed) => timed.body.size_hint(),
            None => self.upload.slot.lock().as_ref().map(Body::size_hint).unwrap_or_default(),
        }
    }
}
