//! Starts a gateway, and lets its controller steer it.

use std::cell::Cell;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use http::HeaderValue;
use iono_proxy::activity::Activity;
use iono_proxy::tls::{CertificateError, Certificates};
use iono_proxy::workers::Workers;
use iono_proxy::{listener, sockets};
use parking_lot::{Mutex, RwLock};
use rustls::ServerConfig;
use socket2::Type;
use tokio::net::TcpListener;
use tokio::sync::Semaphore;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::access::Access;
use crate::certificate::{CertificateKeeper, CertificateStatus};
use crate::config::GatewayConfig;
use crate::error::GatewayError;
use crate::front::{Front, Shared};
use crate::gauges;
use crate::load::{Load, LoadMeter};
use crate::member_status::ReplicaStatus;
use crate::pool::WorkerId;
use crate::probe::Prober;
use crate::redirect::Redirect;
use crate::replica::{Replica, ReplicaId};
use crate::rotation::Rotation;

/// Maximum number of visitors' connections, over HTTP and HTTPS together.
const MAX_CONNECTIONS: usize = 16_384;

/// A running gateway. It stops when dropped.
pub struct Gateway {
    shared: Arc<Shared>,
    workers: Arc<Workers<Front>>,
    http: Option<SocketAddr>,
    https: Option<SocketAddr>,
    certificate: Option<Arc<Mutex<CertificateStatus>>>,
    /// Is cancelled when the gateway accepts no more connections.
    shutting_down: CancellationToken,
    /// The listeners and the visitors' connections.
    tasks: TaskTracker,
}

impl Drop for Gateway {
    fn drop(&mut self) {
        self.shutting_down.cancel();
    }
}

/// A socket for visitors.
struct Listening {
    listener: TcpListener,
    address: SocketAddr,
}

impl Listening {
    fn open(address: SocketAddr) -> Result<Self, GatewayError> {
        let open = || {
            let socket = sockets::open_dual_stack(address, |address| sockets::open(address, Type::STREAM))?;
            let listener = TcpListener::from_std(socket.into())?;
            Ok(Self { address: listener.local_addr()?, listener })
        };
        open().map_err(|reason| GatewayError::Listen { address, reason })
    }
}

impl Gateway {
    /// Opens the listeners. There are no replicas yet, so requests wait. Call this inside a Tokio runtime, and after
    /// the recorder of metrics is installed.
    ///
    /// # Errors
    /// As [`GatewayConfig::validate`], or when an address or the folder of certificates cannot be used.
    pub fn start(config: GatewayConfig) -> Result<Self, GatewayError> {
        config.validate()?;
        let http = config.http.map(Listening::open).transpose()?;
        let https = config.https.as_ref().map(|https| Listening::open(https.listen)).transpose()?;
        let certificates = Certificates::default();
        let tls = certificates.server_config().map_err(CertificateError::from)?;
        let keeper = config
            .https
            .as_ref()
            .map(|https| CertificateKeeper::open(https, certificates.clone()))
            .transpose()?;
        let redirect = Option::zip(config.https.as_ref(), https.as_ref())
            .map(|(settings, listening)| Redirect::new(&settings.domain, listening.address.port()));

        let shutting_down = CancellationToken::new();
        let rotation =
            Rotation::new(config.max_in_flight_per_replica, config.max_waiting, shutting_down.clone());
        let shared = Arc::new(Shared {
            access: RwLock::new(config.access.clone()),
            config,
            rotation: Arc::new(rotation),
            load: LoadMeter::new(),
            certificates,
            redirect,
        });
        let gateway = Self {
            workers: Arc::new(start_workers(&shared)?),
            shared,
            http: http.as_ref().map(|listening| listening.address),
            https: https.as_ref().map(|listening| listening.address),
            certificate: keeper.as_ref().map(|keeper| Arc::clone(&keeper.status)),
            shutting_down,
            tasks: TaskTracker::new(),
        };

        let permits = Arc::new(Semaphore::new(MAX_CONNECTIONS));
        if let Some(listening) = http {
            gateway.serve(listening, None, &permits);
        }
        if let Some(listening) = https {
            gateway.serve(listening, Some(Arc::new(tls)), &permits);
        }
        if let Some(keeper) = keeper {
            gateway.spawn_until_shutdown(keeper.run());
        }
        let rotation = Arc::clone(&gateway.shared.rotation);
        gateway.spawn_until_shutdown(gauges::publish(rotation, gateway.shared.load.clone()));
        Ok(gateway)
    }

    fn serve(&self, listening: Listening, tls: Option<Arc<ServerConfig>>, permits: &Arc<Semaphore>) {
        listener::start(
            listening.listener,
            tls,
            Arc::clone(&self.workers),
            Arc::clone(permits),
            self.shutting_down.clone(),
            &self.tasks,
        );
    }

    fn spawn_until_shutdown(&self, task: impl Future<Output = ()> + Send + 'static) {
        tokio::spawn(self.shutting_down.clone().run_until_cancelled_owned(task));
    }

    /// Address of the HTTP listener.
    #[must_use]
    pub fn http_address(&self) -> Option<SocketAddr> {
        self.http
    }

    /// Address of the HTTPS listener.
    #[must_use]
    pub fn https_address(&self) -> Option<SocketAddr> {
        self.https
    }

    /// Replaces the list of replicas. Of one that is known already, only `is_draining` is taken. One that is left out
    /// loses its requests at once, so let it drain first.
    pub fn set_replicas(&self, replicas: Vec<Replica>) {
        let domain = self.shared.config.https.as_ref().and_then(|https| https.domain.parse().ok());
        let host = domain.unwrap_or(HeaderValue::from_static("localhost"));
        for member in self.shared.rotation.set_replicas(replicas) {
            let rotation = Arc::clone(&self.shared.rotation);
            let answers = Activity::default();
            self.workers.spawn(|front| {
                Prober { member, rotation, worker: front.worker, host: host.clone(), answers }.run()
            });
        }
    }

    /// Gives the replicas other names, so that new ones can take theirs. They keep their requests and their health.
    pub fn rename_replicas(&self, new_id: impl Fn(ReplicaId) -> ReplicaId) {
        self.shared.rotation.rename(new_id);
    }

    /// Changes who may send requests, from the next one on.
    pub fn set_access(&self, access: Access) {
        *self.shared.access.write() = access;
    }

    /// Sets for how long a [busy](crate::Health::Busy) replica may answer nothing before it has failed. At first that is
    /// two minutes.
    pub fn set_busy_timeout(&self, timeout: Duration) {
        self.shared.rotation.set_busy_timeout(timeout);
    }

    /// The state of each replica.
    #[must_use]
    pub fn replicas(&self) -> Vec<ReplicaStatus> {
        self.shared.rotation.statuses()
    }

    /// The load now, and since the previous call.
    #[must_use]
    pub fn take_load(&self) -> Load {
        self.shared.load.take()
    }

    /// Waits until requests begin to wait for a replica, or a replica's health changes. It returns at once if that has
    /// happened since it last returned. Only one task may call it.
    pub async fn changed(&self) {
        self.shared.rotation.changed.notified().await;
    }

    /// The state of the domain's certificate, if there is a domain.
    #[must_use]
    pub fn certificate(&self) -> Option<CertificateStatus> {
        self.certificate.as_ref().map(|status| status.lock().clone())
    }

    /// Stops accepting connections, refuses the requests that wait, and waits at most `grace` for the others.
    pub async fn shutdown(&self, grace: Duration) {
        self.shutting_down.cancel();
        self.tasks.close();
        // What is still in flight then is cut by dropping the gateway.
        let _ = tokio::time::timeout(grace, self.tasks.wait()).await;
    }
}

fn start_workers(shared: &Arc<Shared>) -> Result<Workers<Front>, GatewayError> {
    let started = Cell::new(0);
    let front = || Front::new(Arc::clone(shared), WorkerId(started.replace(started.get() + 1)));
    Workers::start("gateway", front).map_err(GatewayError::Workers)
}
