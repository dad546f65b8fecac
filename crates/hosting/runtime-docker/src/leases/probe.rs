//! Readiness: a replica is ready when its TCP ports accept connections, or, if its manifest has a readiness request,
//! when that has succeeded once in this *run* (since the container's process last started). Replicas are probed
//! directly, not through the engine.
//!
//! [`wait_ready`] waits for a container that was just started. [`is_ready`] takes one look, as for a lease's status.

use std::collections::BTreeSet;
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use bollard::models::ContainerSummaryStateEnum as State;
use bytes::Bytes;
use futures::future::join_all;
use http_body_util::Empty;
use hyper::{Request, StatusCode, header};
use hyper_util::rt::TokioIo;
use iono_runtime::{
    EventKind, ExitReason, HttpProbe, LeaseLocks, Port, Protocol, READY_TIME_HINT, RestartPolicy,
    RuntimeError, now,
};
use socket2::SockRef;
use tokio::net::{TcpSocket, TcpStream};
use tokio::time::{Instant, sleep, timeout};

use crate::engine::Engine;
use crate::engine::labels::Container;
use crate::events::{ContainerHistory, Events};

/// The pause between two probes is the time waited so far divided by this, such as 200 ms after 10 s.
const WAIT_PER_PAUSE: u32 = 50;
/// The bounds of that pause.
const MIN_PROBE_INTERVAL: Duration = Duration::from_millis(5);
const MAX_PROBE_INTERVAL: Duration = Duration::from_secs(1);
/// Shortest pause between two requests, which a service may log.
const MIN_REQUEST_INTERVAL: Duration = Duration::from_millis(250);
/// Timeout for a connection, and for a request while all leases are observed.
pub(super) const SHORT_TIMEOUT: Duration = Duration::from_millis(500);
/// Timeout for all other readiness requests.
pub(super) const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
/// After this many crashes in a row a container that should become ready has failed.
const MAX_CRASHES: u32 = 3;
/// How often the engine is asked whether it still runs the container.
const STATE_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Tests a port without the service noticing: the last packet of the handshake is held back, and a reset takes its
/// place. So the kernel never hands the connection to the service.
async fn test_port(address: SocketAddr) -> io::Result<()> {
    let socket = TcpSocket::new_v4()?;
    SockRef::from(&socket).set_tcp_quickack(false)?;
    SockRef::from(&socket).set_linger(Some(Duration::ZERO))?;
    timeout(SHORT_TIMEOUT, socket.connect(address)).await?.map(drop)
}

/// How many of a container's TCP ports accept connections.
struct PortCount {
    accepting: usize,
    total: usize,
}

impl PortCount {
    /// All ports have to accept connections. After the start timeout one of them is enough, since a manifest may expose
    /// a port that the service opens later or never.
    fn is_enough(&self, is_start_timeout_over: bool) -> bool {
        self.accepting == self.total || (is_start_timeout_over && self.accepting > 0)
    }
}

async fn count_accepting(address: Ipv4Addr, ports: &[Port]) -> PortCount {
    let tries = join_all(tcp_ports(ports).into_iter().map(|port| test_port((address, port).into()))).await;
    PortCount { accepting: tries.iter().flatten().count(), total: tries.len() }
}

/// The TCP ports, each once.
fn tcp_ports(ports: &[Port]) -> BTreeSet<u16> {
    ports.iter().filter(|port| port.protocol == Protocol::Tcp).map(|port| port.number).collect()
}

/// The status of the probe's answer, if there is one.
async fn get(container: &Container, probe: &HttpProbe) -> Option<StatusCode> {
    let address = SocketAddr::from((container.address, probe.port));
    let host = container.probe_host.clone().unwrap_or_else(|| address.to_string());
    let stream = TokioIo::new(TcpStream::connect(address).await.ok()?);
    let (mut sender, connection) = hyper::client::conn::http1::handshake(stream).await.ok()?;
    let request = Request::get(&probe.path).header(header::HOST, host);
    let request = request.header(header::USER_AGENT, "ionosphere-probe").header(header::CONNECTION, "close");
    let answer = sender.send_request(request.body(Empty::<Bytes>::new()).ok()?);
    // The answer is dropped at once, which ends the connection.
    tokio::join!(async { Some(answer.await.ok()?.status()) }, connection).0
}

/// Sends the manifest's request unless it has succeeded in this run. The error says what happened.
async fn pass_request(
    container: &Container,
    probe: &HttpProbe,
    events: &Events,
    limit: Duration,
) -> Result<(), String> {
    if events.histories.has_passed_probe(&container.id) {
        return Ok(());
    }
    request(container, probe, limit).await?;
    events.histories.record_passed_probe(&container.id);
    Ok(())
}

/// Sends a probe's request once. The error says what happened.
pub(super) async fn request(container: &Container, probe: &HttpProbe, limit: Duration) -> Result<(), String> {
    match timeout(limit, get(container, probe)).await {
        Ok(Some(status)) if status.is_success() || status.is_redirection() => Ok(()),
        Ok(Some(status)) => Err(format!("answers {}", status.as_u16())),
        _ => Err("gets no answer".to_owned()),
    }
}

/// Whether a running container is ready. If the manifest has a readiness request, only that request and its port count.
/// Otherwise its TCP ports do. `started_at` is the start of its run in milliseconds since 1970, and `limit` the timeout
/// of the request.
pub(super) async fn is_ready(
    container: &Container,
    started_at: Option<u64>,
    events: &Events,
    limit: Duration,
) -> bool {
    if let Some(probe) = &container.http_probe {
        let accepts = test_port((container.address, probe.port).into()).await.is_ok();
        return accepts && pass_request(container, probe, events, limit).await.is_ok();
    }
    let ports = count_accepting(container.address, &container.ports).await;
    let age = Duration::from_millis(now().saturating_sub(started_at.unwrap_or(0)));
    ports.is_enough(age > container.ready_within)
}

/// Probes a container that is waited for. Returns the words of its event, or why it is not ready.
async fn probe(container: &Container, events: &Events, timed_out: bool) -> Result<String, String> {
    if let Some(probe) = &container.http_probe {
        let passed = match test_port((container.address, probe.port).into()).await {
            Ok(()) => pass_request(container, probe, events, REQUEST_TIMEOUT).await,
            Err(_) => Err("gets no connection".to_owned()),
        };
        let request = format!("GET {} on port {}", probe.path, probe.port);
        return passed.map(|()| format!("{request} succeeds")).map_err(|why| format!("{request} {why}"));
    }
    let count = count_accepting(container.address, &container.ports).await;
    if count.total == 0 {
        return Ok("runs".to_owned());
    }
    if count.is_enough(timed_out) {
        return Ok("accepts connections".to_owned());
    }
    let ports: Vec<_> = tcp_ports(&container.ports).iter().map(u16::to_string).collect();
    Err(format!("no port of {} accepts connections", ports.join(", ")))
}

/// What the exits of a container mean for the wait until it is ready.
enum ExitOutcome {
    KeepWaiting,
    /// The container runs once and has done its work, which counts as success.
    Completed,
    /// It will not become ready, for this reason.
    Failed(String),
}

/// `earlier_exits` is the number of exits that the container had when the wait began.
fn judge_exits(container: &Container, history: &ContainerHistory, earlier_exits: u32) -> ExitOutcome {
    let Some(exit) = &history.last_exit else { return ExitOutcome::KeepWaiting };
    if exit.reason == ExitReason::Completed && container.restart != RestartPolicy::Always {
        return ExitOutcome::Completed;
    }
    let stays_stopped = container.restart == RestartPolicy::Never || exit.reason == ExitReason::DiskQuota;
    // Exits before a run that is still loading do not count.
    let has_started_again = history.started_at.is_some_and(|started_at| started_at > exit.at);
    let is_loading = has_started_again && container.is_running();
    // The exits of its whole life do not count, since a database has one for each snapshot.
    let quick_crashes = history.crashes.map_or(0, |crashes| crashes.count);
    // A long run ends a series of quick crashes, so a model that runs out of memory while it loads needs this count.
    let exits_in_wait = history.exits.saturating_sub(earlier_exits);
    let keeps_crashing = quick_crashes.max(exits_in_wait) >= MAX_CRASHES;
    if stays_stopped || (keeps_crashing && !is_loading) {
        return ExitOutcome::Failed(format!("it exited with code {} ({})", exit.code, exit.reason));
    }
    ExitOutcome::KeepWaiting
}

/// The pause before the next probe, which grows with the time waited.
fn probe_interval(container: &Container, waited: Duration) -> Duration {
    let minimum = if container.http_probe.is_some() { MIN_REQUEST_INTERVAL } else { MIN_PROBE_INTERVAL };
    (waited / WAIT_PER_PAUSE).clamp(minimum, MAX_PROBE_INTERVAL)
}

/// Tells the tenant that a replica is ready, once for each run.
fn report_ready(container: &Container, events: &Events, text: String) {
    let is_first_report = events.histories.record_ready(&container.id);
    if is_first_report {
        let subject = Some((container.service.as_str(), container.replica));
        events.log.emit(container.lease, subject, EventKind::Ready, text);
    }
}

/// Waits until a container is ready, or has completed its work. Fails if it keeps exiting, if it is stopped or
/// removed, if its time `ready_within` is over, or if its lease is being removed.
pub(super) async fn wait_ready(
    container: &Container,
    engine: &Engine,
    events: &Events,
    lease_locks: &LeaseLocks,
) -> Result<(), RuntimeError> {
    let start = Instant::now();
    let service = container.service.as_str();
    let not_ready = |reason: String| RuntimeError::NotReady { service: service.to_owned(), reason };
    let has_probe = container.http_probe.is_some() || !tcp_ports(&container.ports).is_empty();
    if container.state == State::RESTARTING && !has_probe {
        // There is nothing to probe, and the caller asks again at once.
        sleep(STATE_CHECK_INTERVAL).await;
        return Ok(());
    }
    let earlier_exits = events.histories.get(&container.id).map_or(0, |history| history.exits);
    let mut last_state_check = start;
    loop {
        let timed_out = start.elapsed() >= container.ready_within;
        let why_not = match probe(container, events, timed_out).await {
            Ok(text) => {
                report_ready(container, events, text);
                return Ok(());
            }
            Err(why_not) => why_not,
        };
        if lease_locks.is_removing(container.lease) {
            return Err(not_ready("the lease is being removed".to_owned()));
        }

        // An exit can end the wait: with success if the container has completed its work, or else as a failure.
        let history = events.histories.get(&container.id).unwrap_or_default();
        let failure = match judge_exits(container, &history, earlier_exits) {
            ExitOutcome::Completed => return Ok(()),
            ExitOutcome::Failed(reason) => Some(reason),
            ExitOutcome::KeepWaiting if timed_out => {
                let waited = humantime::format_duration(container.ready_within);
                Some(format!("{why_not} after {waited}; {READY_TIME_HINT}"))
            }
            ExitOutcome::KeepWaiting => None,
        };
        // A removal kills the container, which looks like any exit. So the engine is asked before the tenant is blamed.
        if failure.is_some() || last_state_check.elapsed() >= STATE_CHECK_INTERVAL {
            let state = present_state(engine, container).await?;
            may_keep_waiting(service, state, failure)?;
            last_state_check = Instant::now();
        }
        sleep(probe_interval(container, start.elapsed())).await;
    }
}

/// The state that the engine has for a container now; `None` if the container is gone.
async fn present_state(engine: &Engine, container: &Container) -> Result<Option<State>, RuntimeError> {
    let all = engine.containers(Some(container.lease)).await?;
    Ok(all.iter().find(|listed| listed.id == container.id).map(|listed| listed.state))
}

/// Fails if a container of this service will not become ready, by its `state` or by a `failure` that was seen. The kind
/// of the error decides who pays. A tenant can make its container exit, but only the provider's side can remove it.
fn may_keep_waiting(
    service: &str,
    state: Option<State>,
    failure: Option<String>,
) -> Result<(), RuntimeError> {
    let not_ready = |reason: String| RuntimeError::NotReady { service: service.to_owned(), reason };
    // A dead container is one that the engine could remove only in part.
    if matches!(state, None | Some(State::REMOVING | State::DEAD)) {
        // This can become the public reason for not bidding, so it does not name the tenant's service.
        let what = "a container, which was removed on the provider's machine; the next try makes it again";
        return Err(RuntimeError::NotFound(what.to_owned()));
    }
    if let Some(reason) = failure {
        return Err(not_ready(reason));
    }
    if state == Some(State::EXITED) {
        return Err(not_ready("somebody stopped it; it is started with the next try".to_owned()));
    }
    Ok(())
}
