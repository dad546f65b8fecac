//! Carries out a request only once, so that the page may repeat one whose response it did not get. A repetition gets the
//! response of the first attempt.

use std::collections::VecDeque;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use axum::body::{Body, Bytes, to_bytes};
use axum::extract::{Request, State};
use axum::middleware::Next;
use axum::response::Response;
use futures::{FutureExt as _, TryStreamExt as _};
use http::{HeaderValue, StatusCode};
use parking_lot::Mutex;

use crate::refuse;

/// The header with a random id, which is the same in all attempts at a request.
const ID_HEADER: &str = "x-request-id";
/// Largest number of records that are kept. Only a click makes a request with an id, so far fewer come between two
/// attempts.
const MAX_RECORDS: usize = 1_024;
/// Largest size of a response that is recorded. The largest real one is a VPN profile with its QR code.
const MAX_RESPONSE_BYTES: usize = 4 << 20;

/// The response to a request, once it has been carried out. The attempt that carries it out holds the lock.
type Record = Arc<tokio::sync::Mutex<Option<http::Response<Bytes>>>>;

/// The records of the latest requests by id, the oldest first.
#[derive(Default)]
pub(crate) struct Records(Mutex<VecDeque<(HeaderValue, Record)>>);

impl Records {
    /// The record of an id, which is empty if the id is new.
    fn of(&self, id: &HeaderValue) -> Record {
        let mut records = self.0.lock();
        if let Some((_, record)) = records.iter().find(|(known, _)| known == id) {
            return Arc::clone(record);
        }
        if records.len() == MAX_RECORDS {
            records.pop_front();
        }
        let record = Record::default();
        records.push_back((id.clone(), Arc::clone(&record)));
        record
    }
}

pub(crate) async fn carry_out_once(
    State(records): State<Arc<Records>>,
    request: Request,
    next: Next,
) -> Response {
    let Some(id) = request.headers().get(ID_HEADER) else { return next.run(request).await };
    let record = records.of(id);
    // The server drops this future when the connection breaks. A task of its own still finishes the work.
    let attempt = tokio::spawn(attempt(record, request, next));
    attempt.await.unwrap_or_else(|_| broke_off())
}

async fn attempt(record: Record, request: Request, next: Next) -> Response {
    let mut record = record.lock().await;
    if let Some(earlier) = record.clone() {
        return earlier.map(Body::from);
    }

    let is_cut_short = Arc::new(AtomicBool::new(false));
    let request = request.map(|body| noting_failure(body, Arc::clone(&is_cut_short)));
    // A handler that panics may have paid before, so it must not run again either.
    let handled = AssertUnwindSafe(next.run(request)).catch_unwind().await;
    let (head, body) = handled.unwrap_or_else(|_| broke_off()).into_parts();
    let bytes = to_bytes(body, MAX_RESPONSE_BYTES).await.unwrap_or_default();
    let response = http::Response::from_parts(head, bytes);

    // No handler acts on a part of a body, so the next attempt may carry the request out.
    if !is_cut_short.load(Relaxed) {
        *record = Some(response.clone());
    }
    response.map(Body::from)
}

/// Wraps a body, so that it sets `has_failed` if it cannot be read to its end.
fn noting_failure(body: Body, has_failed: Arc<AtomicBool>) -> Body {
    let chunks = body.into_data_stream().inspect_err(move |_| has_failed.store(true, Relaxed));
    Body::from_stream(chunks)
}

fn broke_off() -> Response {
    refuse(
        StatusCode::INTERNAL_SERVER_ERROR,
        "the portal failed while it carried out this request; look whether it has taken effect",
    )
}
