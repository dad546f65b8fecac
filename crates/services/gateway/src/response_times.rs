//! Tells a replica that works from one that hangs, by how long the service's requests have taken. There is no I/O here.
//!
//! A server with one worker answers no probe during a long request, and neither does one that hangs. The difference is in
//! the requests that they hold: one for a route that has always been quick does not explain a long silence.

use std::collections::HashMap;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::time::Duration;

use http::Method;

/// Until a route has had so many answers, its requests may take any time.
const MIN_ANSWERS: u32 = 20;
/// A request may take so many times as long as the slowest answer of its route.
const SLOWEST_ANSWER_MULTIPLE: u32 = 3;
/// Visitors choose the paths, so all routes are forgotten when there are this many.
const MAX_ROUTES: usize = 4_096;

/// The hash of a method and a path.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct Route(u64);

impl Route {
    /// The route of a request. Segments with a digit are taken for ids, so `/users/7` and `/users/8` are one route.
    pub(crate) fn of(method: &Method, path: &str) -> Self {
        let mut hasher = DefaultHasher::new();
        method.hash(&mut hasher);
        for segment in path.split('/') {
            let is_id = segment.bytes().any(|byte| byte.is_ascii_digit());
            (!is_id).then_some(segment).hash(&mut hasher);
        }
        Self(hasher.finish())
    }
}

#[derive(Debug, Default)]
struct Answers {
    count: u32,
    slowest: Duration,
}

/// How long the successful answers of each route have taken, at all replicas together.
#[derive(Debug, Default)]
pub(crate) struct ResponseTimes(HashMap<Route, Answers>);

impl ResponseTimes {
    pub(crate) fn record(&mut self, route: Route, took: Duration) {
        if self.0.len() >= MAX_ROUTES {
            self.0.clear();
        }
        let answers = self.0.entry(route).or_default();
        answers.count = answers.count.saturating_add(1);
        answers.slowest = answers.slowest.max(took);
    }

    /// Whether a replica may have been working on a request of this route for all of its silence.
    pub(crate) fn explains(&self, route: Route, silence: Duration) -> bool {
        let known = self.0.get(&route).filter(|answers| answers.count >= MIN_ANSWERS);
        known.is_none_or(|answers| silence < answers.slowest * SLOWEST_ANSWER_MULTIPLE)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_route_that_was_always_quicker_does_not_explain_a_silence() {
        let mut times = ResponseTimes::default();
        let quick = Duration::from_millis(10);
        for number in 0..MIN_ANSWERS {
            times.record(Route::of(&Method::GET, &format!("/users/{number}")), quick);
            times.record(Route::of(&Method::GET, "/report"), quick);
        }
        times.record(Route::of(&Method::GET, "/report"), Duration::from_secs(10));
        times.record(Route::of(&Method::POST, "/predict"), quick);

        let cases = [
            (Method::GET, "/users/99", 1, false),
            (Method::PUT, "/users/99", 1, true),
            (Method::GET, "/users/export", 600, true),
            (Method::GET, "/report", 29, true),
            (Method::GET, "/report", 30, false),
            (Method::POST, "/predict", 600, true),
        ];
        for (method, path, seconds, expected) in cases {
            let explains = times.explains(Route::of(&method, path), Duration::from_secs(seconds));
            assert_eq!(explains, expected, "{method} {path} after {seconds} s");
        }
    }

    #[test]
    fn visitors_cannot_fill_the_memory() {
        let mut times = ResponseTimes::default();
        for number in 0..10_000 {
            times.record(Route(number), Duration::ZERO);
            assert!(times.0.len() <= MAX_ROUTES);
        }
    }
}
