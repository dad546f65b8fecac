//! A read that goes on while nobody waits for it.

use std::future::poll_fn;
use std::sync::Arc;
use std::task::Poll;

use bytes::Bytes;
use futures::future::BoxFuture;
use iono_client::{ErrorContext as _, ErrorKind, Result};
use parking_lot::Mutex;
use tokio_util::task::AbortOnDropHandle;

type Read = BoxFuture<'static, Result<Bytes>>;

/// Runs a read in a task of its own, and ends it when this is dropped.
pub(super) struct Fetch {
    read: Arc<Mutex<Option<Read>>>,
    task: AbortOnDropHandle<Result<Bytes>>,
}

impl Fetch {
    pub(super) fn start(read: Read) -> Self {
        let read = Arc::new(Mutex::new(Some(read)));
        let shared = Arc::clone(&read);
        let task = tokio::spawn(poll_fn(move |context| match &mut *shared.lock() {
            Some(read) => read.as_mut().poll(context),
            None => Poll::Pending,
        }));
        Self { read, task: AbortOnDropHandle::new(task) }
    }

    pub(super) async fn finish(mut self) -> Result<Bytes> {
        (&mut self.task).await.or_fail(ErrorKind::Failed, "a download was interrupted")?
    }
}

impl Drop for Fetch {
    /// Drops the read at once, which counts its bytes for the holder's receipt. Aborting the task would drop it only
    /// later, when a command may have sent its last receipts already.
    fn drop(&mut self) {
        *self.read.lock() = None;
    }
}
