//! The server of the lease API: TLS 1.3, HTTP/1.1 and HTTP/2, with limits and draining.

use std::net::{SocketAddr, TcpListener};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use axum::Router;
use iono_http::ConnectionLimits;
use iono_identity::{Authenticator, IdentityError, ServerIdentity, server_config};
use iono_tasks::Periodic;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::guard::Shared;
use crate::limits::Limiter;
use crate::peer::{Acceptor, Tls};
use crate::{
    Audit, ChallengeService, FunctionService, GpuCheckService, LeaseService, LightNodes, Limits, routes,
};

/// How often wallets and addresses without recent requests are removed from the rate limits.
const CLEANUP_INTERVAL: Duration = Duration::from_secs(60);

/// Configuration of a server.
pub struct LeaseApi {
    /// Executes the requests.
    pub service: Arc<dyn LeaseService>,
    /// Answers Slark operators; without it these routes do not exist.
    pub challenges: Option<Arc<dyn ChallengeService>>,
    /// Authenticates and authorises callers.
    pub authenticator: Authenticator,
    /// Stores the access log.
    pub audit: Arc<dyn Audit>,
    /// Limits on connections, request rates and sizes, and timeouts.
    pub limits: Limits,
    /// Forwards connections to light nodes; `None` for servers that do not.
    pub light_nodes: Option<Arc<dyn LightNodes>>,
}

/// Errors of the server.
#[derive(Debug, thiserror::Error)]
pub enum ServerError {
    /// The TLS key cannot be used.
    #[error(transparent)]
    Identity(#[from] IdentityError),
    /// The socket failed.
    #[error("the lease API's socket: {0}")]
    Socket(#[from] std::io::Error),
}

/// A running server. It continues to run when this is dropped; [`Server::drain`] stops it.
pub struct Server {
    address: SocketAddr,
    tls: Tls,
    shared: Arc<Shared>,
    /// Accepts connections, and returns the open ones when draining begins.
    accepting: JoinHandle<iono_http::Server>,
}

impl Server {
    /// Serves `api` on a bound socket. Must be called within a tokio runtime.
    ///
    /// # Errors
    /// [`ServerError`] when the socket or the key cannot be used.
    pub fn start(
        listener: TcpListener,
        identity: &ServerIdentity,
        api: LeaseApi,
    ) -> Result<Self, ServerError> {
        let LeaseApi { service, challenges, authenticator, audit, limits, light_nodes } = api;
        listener.set_nonblocking(true)?;
        let address = listener.local_addr()?;
        let tls = Tls::new(server_config(identity)?);
        let draining = CancellationToken::new();
        let acceptor = Acceptor::new(tls.clone(), &limits, light_nodes, draining.clone());
        let shared = Arc::new(Shared {
            service,
            challenges,
            gpu_checks: OnceLock::new(),
            functions: OnceLock::new(),
            authenticator,
            audit,
            limiter: Limiter::new(&limits),
            limits,
            draining: draining.clone(),
            shells: TaskTracker::new(),
        });

        let server =
            iono_http::Server::new(tokio::net::TcpListener::from_std(listener)?, ConnectionLimits::NONE);
        let router = routes::router(Arc::clone(&shared));
        let accepting = tokio::spawn(accept(server, Arc::new(acceptor), router, draining));
        tokio::spawn(cleanup(Arc::clone(&shared)));
        tracing::info!(%address, pin = %identity.pin(), "lease API listening");
        Ok(Self { address, tls, shared, accepting })
    }

    /// Lets the Slark operators that are assigned to check this provider (that have a seat at it) measure its GPUs from
    /// now on. Only the first call has an effect.
    pub fn answer_gpu_checks(&self, service: Arc<dyn GpuCheckService>) {
        self.shared.gpu_checks.get_or_init(|| service);
    }

    /// Serves trusted functions from now on; the first service that is given stays.
    pub fn answer_functions(&self, service: Arc<dyn FunctionService>) {
        self.shared.functions.get_or_init(|| service);
    }

    /// The address that it listens on.
    #[must_use]
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Uses another key for new connections; open ones are not affected. For key rotation: call this after the
    /// registry has the new pin as the next one.
    ///
    /// # Errors
    /// [`ServerError::Identity`] when the key cannot be used.
    pub fn use_identity(&self, identity: &ServerIdentity) -> Result<(), ServerError> {
        self.tls.replace(server_config(identity)?);
        tracing::info!(pin = %identity.pin(), "lease API shows another key");
        Ok(())
    }

    /// Waits until the server fails.
    ///
    /// # Errors
    /// [`ServerError::Socket`] when accepting failed.
    pub async fn failed(&mut self) -> Result<(), ServerError> {
        match (&mut self.accepting).await {
            Ok(_) => Ok(()),
            Err(error) => Err(std::io::Error::other(error).into()),
        }
    }

    /// Stops accepting connections, ends streams and shells with an error message, and waits at most `deadline`
    /// for requests in progress.
    pub async fn drain(self, deadline: Duration) {
        self.shared.draining.cancel();
        self.shared.shells.close();
        let requests = async {
            if let Ok(server) = self.accepting.await {
                server.drain(deadline).await;
            }
        };
        let shells = tokio::time::timeout(deadline, self.shared.shells.wait());
        _ = tokio::join!(requests, shells);
    }
}

/// Accepts connections until `draining` is cancelled, and returns the server with those that are open.
async fn accept(
    mut server: iono_http::Server,
    acceptor: Arc<Acceptor>,
    router: Router,
    draining: CancellationToken,
) -> iono_http::Server {
    let serve = move |connection| Arc::clone(&acceptor).serve(connection, router.clone());
    draining.run_until_cancelled(server.serve_with(serve)).await;
    server
}

async fn cleanup(shared: Arc<Shared>) {
    let mut rounds = Periodic::starting_now(CLEANUP_INTERVAL).until(&shared.draining);
    while rounds.next().await {
        shared.limiter.remove_idle();
    }
}
