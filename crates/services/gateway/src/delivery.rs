//! Takes one request to a replica, and to further ones until it is served or may not be sent again.
//!
//! A slot is a request's place among those that one replica may have at a time. A request is repeatable if it is
//! idempotent and its body is kept. Several attempts can run at once, and the first good answer wins.
//!
//! The results also count as evidence about the replicas. A failure speaks against a replica if another one serves the
//! same request, and does not if the request fails elsewhere too.
//!
//! The *rotation* has the service's replicas, its *members*, and picks one for each attempt. A *visit* is the request
//! as the gateway's count of load knows it. *Probes* are the gateway's own requests, by which it tests a replica's
//! health.

use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use http::Response;
use iono_tasks::{Backoff, Retries};
use metrics::counter;
use tokio::time::{Instant, sleep_until};

use crate::attempt::{AnswerBody, Failure, Outgoing, attempt};
use crate::choice::Tolerance;
use crate::delivery_error::DeliveryError;
use crate::evidence::Comparison;
use crate::health::is_failure;
use crate::load::Visit;
use crate::member::LongRequest;
use crate::replica::ReplicaId;
use crate::response_times::Route;
use crate::retry::may_send_again;
use crate::rotation::{Rotation, Slot};

/// How often the attempts of a slow request are looked at. The first look has to come before a probe can be late.
const CHECK_INTERVAL: Duration = Duration::from_millis(250);
/// A request that is given up after this long speaks against its replica.
const SUSPICIOUS_WAIT: Duration = Duration::from_secs(2);
/// The pauses after all replicas were tried in vain. Providers limit how often they are asked for a connection.
const ROUND_PAUSES: Backoff =
    Backoff::doubling(Duration::from_millis(100), Duration::from_secs(2)).with_jitter();
/// The reason for a failure by hanging.
const NO_ANSWER: &str = "it leaves requests without an answer";

type AttemptResult = Result<Response<AnswerBody>, Failure>;

/// A replica's response, and the request's place at that replica.
pub(crate) struct ReplicaResponse {
    pub(crate) response: Response<AnswerBody>,
    pub(crate) slot: Slot,
}

/// An attempt without an answer. Dropping it closes its connection.
struct Running<'a> {
    slot: Slot,
    started: Instant,
    /// Is present while this attempt may plausibly still be in work. The probes then take a silent replica for busy,
    /// and not for hanging.
    long_request: Option<LongRequest>,
    result: Pin<Box<dyn Future<Output = AttemptResult> + Send + 'a>>,
}

/// How long a request may take.
#[derive(Debug, Clone, Copy)]
pub(crate) struct TimeLimits {
    /// The time until which the request waits for a replica.
    pub(crate) deadline: Instant,
    /// The request is given up when nothing was transferred for this long.
    pub(crate) silence: Duration,
}

/// The attempts of one request.
pub(crate) struct Delivery<'a> {
    rotation: &'a Arc<Rotation>,
    visit: &'a Visit,
    request: &'a Outgoing,
    limits: TimeLimits,
    running: Vec<Running<'a>>,
    /// The replicas that have failed the request since the last pause.
    failed_at: Vec<ReplicaId>,
    /// How often a replica has had the request and failed.
    failures: usize,
    /// The latest error response of a replica. The visitor gets the service's own error if no replica does better.
    error_answer: Option<Box<ReplicaResponse>>,
    /// The growing pauses between rounds over all replicas; `None` until the first one.
    pauses: Option<Retries>,
}

impl<'a> Delivery<'a> {
    pub(crate) fn new(
        rotation: &'a Arc<Rotation>,
        visit: &'a Visit,
        request: &'a Outgoing,
        limits: TimeLimits,
    ) -> Self {
        Self {
            rotation,
            visit,
            request,
            limits,
            running: Vec::with_capacity(1),
            failed_at: Vec::new(),
            failures: 0,
            error_answer: None,
            pauses: None,
        }
    }

    /// Sends the request to the replica of `first`, and to others if that fails. Returns the first good answer, or else
    /// the last error response of a replica.
    pub(crate) async fn run(&mut self, first: Slot) -> Result<ReplicaResponse, DeliveryError> {
        let started = self.start(first);
        let mut next_check = pin!(sleep_until(started + CHECK_INTERVAL));
        loop {
            let (ended, result) = tokio::select! {
                biased;
                ended = next_to_end(&mut self.running) => ended,
                () = next_check.as_mut() => {
                    self.check_running()?;
                    next_check.as_mut().reset(Instant::now() + CHECK_INTERVAL);
                    continue;
                }
            };
            if let Some(answer) = self.conclude(ended, result)? {
                return Ok(answer);
            }
            if self.running.is_empty() {
                // Its future is large and seldom needed, so it is kept out of this one.
                let Some(slot) = Box::pin(self.next_slot()).await? else { return self.give_up() };
                self.start_again(slot);
            }
        }
    }

    /// Starts an attempt at a replica, and returns the time of its start.
    fn start(&mut self, slot: Slot) -> Instant {
        let request = self.request;
        let member = Arc::clone(&slot.member);
        let result = Box::pin(async move { attempt(request, &member).await });
        let started = Instant::now();
        self.running.push(Running { slot, started, long_request: None, result });
        started
    }

    fn start_again(&mut self, slot: Slot) {
        counter!("iono_gateway_retries_total").increment(1);
        self.start(slot);
    }

    /// Records how an attempt has ended. Returns its answer if that has served the request.
    fn conclude(
        &mut self,
        ended: Running<'_>,
        result: AttemptResult,
    ) -> Result<Option<ReplicaResponse>, DeliveryError> {
        match result {
            Ok(response) if !is_failure(response.status()) => {
                // Refusals are quick on any route, and say nothing about the time of its work.
                if response.status().is_success() {
                    let route = self.route();
                    self.rotation.response_times.lock().record(route, ended.started.elapsed());
                }
                self.record_success(&ended.slot);
                return Ok(Some(ReplicaResponse { response, slot: ended.slot }));
            }
            Ok(response) => {
                self.failures += 1;
                self.record_failure(&ended.slot, &format!("it answers with {}", response.status()));
                self.error_answer = Some(Box::new(ReplicaResponse { response, slot: ended.slot }));
            }
            Err(Failure::Broken(reason)) => {
                self.failures += 1;
                self.record_failure(&ended.slot, &reason);
            }
            Err(Failure::NotSent(reason)) => self.record_failure(&ended.slot, &reason),
            Err(Failure::Visitor(error)) => return Err(error),
        }
        Ok(None)
    }

    /// The replica for the next attempt after a failure, or `None` if there is to be none.
    async fn next_slot(&mut self) -> Result<Option<Slot>, DeliveryError> {
        if !may_send_again(self.request.is_repeatable, self.failures) {
            return Ok(None);
        }
        // An unhealthy replica is better than no answer at all, but is not tried once there is an error response.
        let tolerance = Tolerance { unhealthy: self.error_answer.is_none(), draw: false };
        let untried = self.rotation.pick(&self.failed_at, tolerance, Instant::now());
        if untried.is_some() || self.error_answer.is_some() {
            return Ok(untried);
        }
        if Instant::now() >= self.limits.deadline {
            return Err(DeliveryError::NoReplica);
        }
        // No replica could be reached. One may come back, or be replaced.
        self.failed_at.clear();
        self.pauses.get_or_insert_with(|| ROUND_PAUSES.start()).wait().await;
        self.rotation.wait_for_slot(self.visit, self.limits.deadline).await.map(Some)
    }

    /// Ends a request that has waited too long, or sends it elsewhere if its replicas have failed.
    fn check_running(&mut self) -> Result<(), DeliveryError> {
        let shortest_wait = self.running.iter().map(|running| running.started.elapsed()).min();
        // The request is not silent while its body still arrives.
        let silence = shortest_wait.unwrap_or_default().min(self.request.upload.idle_time());
        if silence >= self.limits.silence {
            return Err(DeliveryError::ReplicaTimeout);
        }
        self.update_long_requests();
        let have_all_failed = self.running.iter().all(|running| running.slot.member.has_failed());
        // Probes can be wrong, so they never end a request that would be lost by that.
        if !self.request.is_repeatable || !have_all_failed {
            return Ok(());
        }
        // For the same reason the earlier attempts go on, and the first answer wins.
        let mut tried = self.failed_at.clone();
        tried.extend(self.running.iter().map(|running| running.slot.member.id()));
        let now = Instant::now();
        match self.rotation.pick(&tried, Tolerance::default(), now) {
            Some(slot) => self.start_again(slot),
            None if now >= self.limits.deadline => return Err(DeliveryError::NoReplica),
            None => {}
        }
        Ok(())
    }

    /// Marks each attempt as a long request while the response times of its route could explain its replica's silence.
    fn update_long_requests(&mut self) {
        let route = self.route();
        let response_times = self.rotation.response_times.lock();
        for running in &mut self.running {
            let member = &running.slot.member;
            // Until the replica's last answer, the request may have waited in its queue.
            let silence = running.started.elapsed().min(member.activity.idle_time());
            running.long_request =
                response_times.explains(route, silence).then(|| member.count_long_request());
        }
    }

    fn route(&self) -> Route {
        Route::of(&self.request.method, self.request.uri.path())
    }

    fn record_failure(&mut self, slot: &Slot, reason: &str) {
        slot.record_failure(reason);
        self.failed_at.push(slot.member.id());
    }

    /// Records that a replica has served the request. The same request was served, so its failures were the fault of
    /// those replicas.
    fn record_success(&mut self, served: &Slot) {
        served.record_success();
        self.running.clear();
        for id in &self.failed_at {
            self.rotation.record_comparison(*id, Comparison::FailedHere);
            self.rotation.record_comparison(*id, Comparison::ServedElsewhere);
        }
    }

    /// Returns the last error response, if there is one. A request that has failed more than once may itself be at
    /// fault, which speaks for the replicas that failed it.
    fn give_up(&mut self) -> Result<ReplicaResponse, DeliveryError> {
        if self.failures > 1 {
            for id in &self.failed_at {
                self.rotation.record_comparison(*id, Comparison::FailedElsewhere);
            }
        }
        self.error_answer.take().map(|answer| *answer).ok_or(DeliveryError::ReplicaFailed)
    }
}

impl Drop for Delivery<'_> {
    /// Counts a long wait without an answer against the replica. A replica that passes probes and hangs for visitors
    /// shows only in this way: the visitor or the gateway gives up.
    fn drop(&mut self) {
        for abandoned in &self.running {
            if abandoned.started.elapsed() >= SUSPICIOUS_WAIT {
                abandoned.slot.record_failure(NO_ANSWER);
            }
        }
    }
}

/// Waits until one of the attempts ends, and takes it out of the list.
async fn next_to_end<'a>(running: &mut Vec<Running<'a>>) -> (Running<'a>, AttemptResult) {
    poll_fn(|context| {
        for index in 0..running.len() {
            if let Poll::Ready(result) = running[index].result.as_mut().poll(context) {
                return Poll::Ready((running.swap_remove(index), result));
            }
        }
        Poll::Pending
    })
    .await
}
