//! A replica that can fail in many ways. Its answers begin with its number.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use futures::{SinkExt as _, StreamExt as _, stream};
use http::{HeaderMap, Request, Response, StatusCode, header};
use http_body_util::combinators::UnsyncBoxBody;
use http_body_util::{BodyExt as _, Full, StreamBody};
use hyper::body::{Frame, Incoming};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use iono_gateway::{ByteStream, Connector, Replica, ReplicaId};
use parking_lot::Mutex;
use tokio::sync::{Semaphore, watch};
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::handshake::derive_accept_key;
use tokio_tungstenite::tungstenite::protocol::Role;

const PROBE_PATH: &str = "/health";
/// TCP, TLS and the WebSocket's handshake take one round trip each.
const ROUND_TRIPS_TO_CONNECT: u32 = 3;

type Body = UnsyncBoxBody<Bytes, io::Error>;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Mode {
    Serves,
    /// It cuts its connections, and refuses new ones.
    Dead,
    /// It accepts connections, and answers nothing.
    Hangs,
    /// It answers nothing, and a new connection hangs too.
    Unreachable,
    /// It closes the connection of each probe, and refuses new ones.
    RateLimited,
    FailsProbes,
    FailsVisitors,
    HangsForVisitors,
    /// It sends half of an answer to a visitor, and closes the connection.
    CutsAnswers,
    /// It answers no probe during a request for `/hold`.
    HasOneWorker,
}

pub(crate) struct Backend {
    pub(crate) number: u64,
    mode: watch::Sender<Mode>,
    round_trip: Mutex<Duration>,
    /// Each permit ends one request for `/hold`, or sends one further event of `/events`.
    pub(crate) releases: Semaphore,
    /// A request for `/hold` has it until its end.
    worker: tokio::sync::RwLock<()>,
    connections: AtomicUsize,
    /// Each open stream holds a clone.
    stream_marker: Arc<()>,
    probes: Mutex<Vec<HeaderMap>>,
    visits: Mutex<Vec<HeaderMap>>,
}

struct BackendConnector(Arc<Backend>);

#[async_trait]
impl Connector for BackendConnector {
    async fn connect(&self) -> io::Result<Box<dyn ByteStream>> {
        let backend = Arc::clone(&self.0);
        backend.travel(ROUND_TRIPS_TO_CONNECT).await;
        backend.until(|mode| mode != Mode::Unreachable).await;
        if matches!(backend.mode(), Mode::Dead | Mode::RateLimited) {
            return Err(io::ErrorKind::ConnectionRefused.into());
        }
        backend.connections.fetch_add(1, SeqCst);
        let (near, far) = tokio::io::duplex(64 << 10);
        tokio::spawn(async move {
            let service = service_fn(|request| Arc::clone(&backend).answer(request));
            let serving = http1::Builder::new().serve_connection(TokioIo::new(far), service).with_upgrades();
            tokio::select! {
                biased;
                () = backend.until(|mode| mode == Mode::Dead) => {}
                _ = serving => {}
            }
        });
        Ok(Box::new(near))
    }

    async fn reaches_provider(&self) -> bool {
        self.0.until(|mode| mode != Mode::Unreachable).await;
        true
    }
}

impl Backend {
    pub(crate) fn new(number: u64) -> Arc<Self> {
        Arc::new(Self {
            number,
            mode: watch::Sender::new(Mode::Serves),
            round_trip: Mutex::default(),
            releases: Semaphore::new(0),
            worker: tokio::sync::RwLock::default(),
            connections: AtomicUsize::new(0),
            stream_marker: Arc::new(()),
            probes: Mutex::default(),
            visits: Mutex::default(),
        })
    }

    pub(crate) fn replica(self: &Arc<Self>) -> Replica {
        let connector = Arc::new(BackendConnector(Arc::clone(self)));
        Replica { probe_path: PROBE_PATH.parse().ok(), ..Replica::new(ReplicaId(self.number), connector) }
    }

    pub(crate) fn set_mode(&self, mode: Mode) {
        self.mode.send_replace(mode);
    }

    pub(crate) fn set_round_trip(&self, round_trip: Duration) {
        *self.round_trip.lock() = round_trip;
    }

    /// How many connections it has accepted.
    pub(crate) fn connections(&self) -> usize {
        self.connections.load(SeqCst)
    }

    /// How many streams it is making events for.
    pub(crate) fn streams(&self) -> usize {
        Arc::strong_count(&self.stream_marker) - 1
    }

    /// The headers of the probes that it has received.
    pub(crate) fn probes(&self) -> Vec<HeaderMap> {
        self.probes.lock().clone()
    }

    /// The headers of the visitors' requests that it has received.
    pub(crate) fn visits(&self) -> Vec<HeaderMap> {
        self.visits.lock().clone()
    }

    fn mode(&self) -> Mode {
        *self.mode.borrow()
    }

    async fn until(&self, is_wanted: impl Fn(Mode) -> bool) {
        self.mode.subscribe().wait_for(|mode| is_wanted(*mode)).await.unwrap();
    }

    async fn travel(&self, round_trips: u32) {
        let round_trip = *self.round_trip.lock();
        tokio::time::sleep(round_trip * round_trips).await;
    }

    async fn released(&self) {
        self.releases.acquire().await.unwrap().forget();
    }

    async fn answer(self: Arc<Self>, request: Request<Incoming>) -> hyper::Result<Response<Body>> {
        let is_probe = request.uri().path() == PROBE_PATH;
        let log = if is_probe { &self.probes } else { &self.visits };
        log.lock().push(request.headers().clone());
        self.travel(1).await;
        self.until(|mode| !matches!(mode, Mode::Hangs | Mode::Unreachable)).await;
        if is_probe {
            if self.mode() == Mode::HasOneWorker {
                drop(self.worker.write().await);
            }
            let fails = self.mode() == Mode::FailsProbes;
            let mut response =
                self.text(if fails { StatusCode::SERVICE_UNAVAILABLE } else { StatusCode::OK }, b"");
            if self.mode() == Mode::RateLimited {
                response.headers_mut().insert(header::CONNECTION, "close".parse().unwrap());
            }
            return Ok(response);
        }
        self.until(|mode| mode != Mode::HangsForVisitors).await;
        Ok(match (self.mode(), request.uri().path()) {
            (Mode::FailsVisitors, _) | (_, "/fails-everywhere") => {
                self.text(StatusCode::INTERNAL_SERVER_ERROR, b" failed")
            }
            (Mode::CutsAnswers, _) => cut_answer(),
            (_, "/events") => self.events(),
            (_, "/socket") => echo_socket(request),
            (_, "/hold") => {
                let _working = self.worker.read().await;
                self.released().await;
                self.text(StatusCode::OK, b"")
            }
            _ => self.text(StatusCode::OK, &request.into_body().collect().await?.to_bytes()),
        })
    }

    fn text(&self, status: StatusCode, rest: &[u8]) -> Response<Body> {
        let text = [self.number.to_string().as_bytes(), rest].concat();
        let body = Full::from(text).map_err(|never| match never {}).boxed_unsync();
        Response::builder().status(status).body(body).unwrap()
    }

    /// A stream without an end, of which only the first event comes by itself.
    fn events(self: Arc<Self>) -> Response<Body> {
        let marker = Arc::clone(&self.stream_marker);
        let events = stream::iter(0..).then(move |number| {
            let _held = &marker;
            let backend = Arc::clone(&self);
            async move {
                if number > 0 {
                    backend.released().await;
                }
                Ok(Frame::data(Bytes::from(format!("data: {number}\n\n"))))
            }
        });
        let response = Response::builder().header(header::CONTENT_TYPE, "text/event-stream");
        response.body(StreamBody::new(events).boxed_unsync()).unwrap()
    }
}

fn cut_answer() -> Response<Body> {
    let half = stream::iter([Ok(Frame::data(Bytes::from("half")))]);
    // The pause lets the server send the first half.
    let cut = stream::once(async {
        tokio::time::sleep(Duration::from_millis(10)).await;
        Err(io::ErrorKind::ConnectionReset.into())
    });
    let body = StreamBody::new(half.chain(cut)).boxed_unsync();
    Response::builder().header(header::CONTENT_LENGTH, 8).body(body).unwrap()
}

fn echo_socket(request: Request<Incoming>) -> Response<Body> {
    let accept = derive_accept_key(request.headers()[header::SEC_WEBSOCKET_KEY].as_bytes());
    tokio::spawn(async move {
        let upgraded = TokioIo::new(hyper::upgrade::on(request).await.unwrap());
        let mut socket = WebSocketStream::from_raw_socket(upgraded, Role::Server, None).await;
        while let Some(Ok(message)) = socket.next().await {
            socket.send(message).await.ok();
        }
    });
    Response::builder()
        .status(StatusCode::SWITCHING_PROTOCOLS)
        .header(header::CONNECTION, "upgrade")
        .header(header::UPGRADE, "websocket")
        .header(header::SEC_WEBSOCKET_ACCEPT, accept)
        .body(Body::default())
        .unwrap()
}
