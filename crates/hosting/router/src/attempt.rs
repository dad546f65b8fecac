//! One attempt to get a response from a replica, and why it can fail.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use http::{Response, StatusCode};
use hyper::body::Incoming;
use iono_proxy::body::root_cause;

use crate::backend::InFlight;
use crate::config::{HttpOptions, RetryCase};
use crate::connection_pool::{ConnectionMode, ConnectionPool, PooledConnection, SendError};
use crate::replica_request::ReplicaRequest;
use crate::routing_error::RoutingError;
use crate::table::Target;

/// Why an attempt got no response.
pub(crate) enum Failure {
    /// The connection was refused; nothing was sent.
    Connect(String),
    /// The connection was not accepted in time; nothing was sent.
    ConnectTimeout,
    /// The connection broke.
    Broken(String),
    /// The replica did not answer in time.
    Timeout,
}

/// Sends the request to a replica and waits for the head of its response.
pub(crate) async fn attempt(
    connections: &Arc<ConnectionPool>,
    request: &mut ReplicaRequest<'_>,
    replica: &InFlight,
    target: &Target,
    mode: ConnectionMode,
) -> Result<(Response<Incoming>, PooledConnection), Failure> {
    let to = SocketAddr::new(replica.0.ip, target.port);
    let sent = request.attempt().map_err(|error| Failure::Broken(error.to_string()))?;
    let activity = &request.body.activity;
    activity.touch();
    let read_timeout = Duration::from_millis(target.options.read_timeout);
    tokio::select! {
        biased;
        answer = connections.send(sent, to, mode) => answer.map_err(Failure::from),
        () = activity.wait_until_idle(read_timeout) => Err(Failure::Timeout),
    }
}

impl Failure {
    /// Whether the service's options allow another attempt. `may_repeat`: the request may be sent twice.
    pub(crate) fn allows_retry(&self, options: &HttpOptions, may_repeat: bool) -> bool {
        match self {
            Self::Connect(_) | Self::ConnectTimeout => options.retries_enabled(),
            Self::Broken(_) => may_repeat && options.retries_enabled(),
            Self::Timeout => may_repeat && options.retries_on(RetryCase::Timeout),
        }
    }
}

impl From<SendError> for Failure {
    fn from(error: SendError) -> Self {
        match error {
            SendError::Connect(error) => Self::Connect(error.to_string()),
            SendError::ConnectTimeout => Self::ConnectTimeout,
            SendError::Broken(error) => Self::Broken(root_cause(&error).to_string()),
        }
    }
}

impl From<Failure> for RoutingError {
    fn from(failure: Failure) -> Self {
        match failure {
            Failure::Connect(why) => {
                Self(StatusCode::BAD_GATEWAY, format!("the service refused the connection: {why}").into())
            }
            Failure::Broken(why) => {
                Self(StatusCode::BAD_GATEWAY, format!("the service broke the connection: {why}").into())
            }
            Failure::ConnectTimeout => {
                Self(StatusCode::GATEWAY_TIMEOUT, "the service did not take the connection in time".into())
            }
            Failure::Timeout => {
                Self(StatusCode::GATEWAY_TIMEOUT, "the service did not answer in time".into())
            }
        }
    }
}
