//! Carries out a request only once, so that the page may repeat one whose answer it did not get.

use std::collections::VecDeque;
use std::sync::Arc;

use axum::extract::{Request, State};
use axum::middleware::Next;
use axum::response::Response;
use http::{HeaderValue, StatusCode};
use parking_lot::Mutex;

use crate::refuse;

/// The header with a random id, which is the same in all attempts at a request.
const ID_HEADER: &str = "x-request-id";
/// A page repeats a request within seconds, in which it makes far fewer than these.
const MAX_IDS: usize = 1_024;

/// The ids of the latest requests, the oldest first.
#[derive(Default)]
pub(crate) struct SeenIds(Mutex<VecDeque<HeaderValue>>);

impl SeenIds {
    /// Notes an id, and returns whether it is new.
    fn insert(&self, id: &HeaderValue) -> bool {
        let mut ids = self.0.lock();
        if ids.contains(id) {
            return false;
        }
        if ids.len() == MAX_IDS {
            ids.pop_front();
        }
        ids.push_back(id.clone());
        true
    }
}

pub(crate) async fn check(State(seen): State<Arc<SeenIds>>, request: Request, next: Next) -> Response {
    let is_new = request.headers().get(ID_HEADER).is_none_or(|id| seen.insert(id));
    if !is_new {
        return refuse(
            StatusCode::CONFLICT,
            "the connection broke after the portal got this request; reload the page to see whether it took effect",
        );
    }
    next.run(request).await
}
