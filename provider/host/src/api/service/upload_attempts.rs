//! Lets only the latest attempt of an upload write to a destination.
//!
//! An attempt keeps its partial file open, also after a later attempt has completed and renamed that file. Bytes that a
//! stalled connection delivers then would undo what the service has written since.

use std::collections::HashMap;
use std::time::Duration;

use futures::{StreamExt as _, stream};
use iono_primitives::LeaseId;
use iono_runtime::{ByteStream, RuntimeError};
use parking_lot::Mutex;
use tokio_util::sync::{CancellationToken, DropGuard};

/// How long an attempt waits for the end of the earlier one, whose connection to the engine may be dead.
const HANDOVER_TIMEOUT: Duration = Duration::from_secs(10);

/// A file in a replica.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct Destination {
    pub(super) lease: LeaseId,
    pub(super) service: String,
    pub(super) replica: u32,
    pub(super) path: String,
}

#[derive(Default)]
pub(super) struct UploadAttempts {
    latest: Mutex<HashMap<Destination, Signals>>,
}

/// An attempt lasts until this is dropped.
pub(super) struct Attempt {
    superseded: CancellationToken,
    _end: DropGuard,
}

#[derive(Default, Clone)]
struct Signals {
    superseded: CancellationToken,
    ended: CancellationToken,
}

impl UploadAttempts {
    /// Stops the earlier attempt for this destination, and waits until it has written what it had received.
    pub(super) async fn begin(&self, destination: Destination) -> Attempt {
        let signals = Signals::default();
        let earlier = self.replace(destination, signals.clone());
        let attempt = Attempt { superseded: signals.superseded, _end: signals.ended.drop_guard() };
        if let Some(earlier) = earlier {
            earlier.superseded.cancel();
            _ = tokio::time::timeout(HANDOVER_TIMEOUT, earlier.ended.cancelled()).await;
        }
        attempt
    }

    fn replace(&self, destination: Destination, signals: Signals) -> Option<Signals> {
        let mut latest = self.latest.lock();
        latest.retain(|_, signals| !signals.ended.is_cancelled());
        latest.insert(destination, signals)
    }
}

impl Attempt {
    /// Passes on the bytes until a later attempt begins, and fails then. Clients do not try again after this error,
    /// since two of them would stop each other for ever.
    pub(super) fn until_superseded(&self, bytes: ByteStream) -> ByteStream {
        let superseded = self.superseded.clone();
        let passed = bytes.take_until(superseded.clone().cancelled_owned());
        let why = "a later upload to the same path has taken the place of this one";
        let error = stream::iter([Err(RuntimeError::Refused(why.to_owned()))]);
        let error_if_superseded = error.filter(move |_| std::future::ready(superseded.is_cancelled()));
        passed.chain(error_if_superseded).boxed()
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use bytes::Bytes;
    use futures::channel::mpsc;
    use futures::{FutureExt as _, TryStreamExt as _};

    use super::*;

    fn destination(path: &str) -> Destination {
        Destination { lease: LeaseId(1), service: "app".to_owned(), replica: 0, path: path.to_owned() }
    }

    #[tokio::test]
    async fn late_bytes_of_an_earlier_attempt_are_refused_and_the_next_waits_for_its_end() {
        let attempts = UploadAttempts::default();
        let earlier = attempts.begin(destination("/data/file")).await;
        let (connection, bytes) = mpsc::unbounded();
        let mut bytes = earlier.until_superseded(bytes.boxed());
        connection.unbounded_send(Ok(Bytes::from("in time"))).unwrap();
        assert_eq!(bytes.try_next().await.unwrap().unwrap(), "in time");

        let mut later = attempts.begin(destination("/data/file")).boxed();
        assert!((&mut later).now_or_never().is_none());
        connection.unbounded_send(Ok(Bytes::from("late"))).unwrap();
        assert!(matches!(bytes.try_next().await, Err(RuntimeError::Refused(_))));
        drop(earlier);
        assert!(later.now_or_never().is_some());
    }

    #[tokio::test]
    async fn uploads_to_different_files_run_side_by_side() {
        let attempts = UploadAttempts::default();
        let first = attempts.begin(destination("/data/first")).await;
        let _second = attempts.begin(destination("/data/second")).now_or_never().unwrap();
        let bytes = first.until_superseded(stream::iter([Ok(Bytes::from("whole"))]).boxed());
        assert_eq!(bytes.try_collect::<Vec<_>>().await.unwrap(), ["whole"]);
    }

    #[tokio::test]
    async fn attempts_that_have_ended_are_forgotten() {
        let attempts = UploadAttempts::default();
        for path in ["/a", "/b", "/c"] {
            attempts.begin(destination(path)).await;
        }
        assert_eq!(attempts.latest.lock().len(), 1);
    }
}
