//! Opens the connection for a command, the output or a port of a pod by an HTTP upgrade.

use http::{Request, StatusCode};
use http_body_util::BodyExt;
use hyper_util::rt::TokioIo;
use iono_runtime::RuntimeError;
use kube::Client;
use kube::client::Body;
use kube::core::Status;
use url::form_urlencoded::Serializer;

use crate::cluster::requests::{api_call, to_runtime_error};

pub(crate) type CommandConnection = TokioIo<hyper::upgrade::Upgraded>;

pub(super) const COMMAND_PROTOCOL: &str = "v4.channel.k8s.io";

/// Starts a command in a pod.
///
/// # Errors
/// [`RuntimeError::NotFound`] or [`RuntimeError::Refused`] from the API server.
pub(crate) async fn connect(
    client: &Client,
    namespace: &str,
    pod: &str,
    command: &[String],
    tty: bool,
) -> Result<CommandConnection, RuntimeError> {
    let query = Serializer::new(String::new())
        .extend_pairs([("stdin", "true"), ("stdout", "true")])
        .extend_pairs([("stderr", (!tty).to_string()), ("tty", tty.to_string())])
        .extend_pairs(command.iter().map(|word| ("command", word)))
        .finish();
    open(client, namespace, pod, &format!("exec?{query}"), COMMAND_PROTOCOL).await
}

/// Connects to a subresource of a pod, given with its query.
///
/// # Errors
/// As [`connect`].
pub(super) async fn open(
    client: &Client,
    namespace: &str,
    pod: &str,
    subresource: &str,
    protocol: &str,
) -> Result<CommandConnection, RuntimeError> {
    let request = Request::post(format!("/api/v1/namespaces/{namespace}/pods/{pod}/{subresource}"))
        .header(http::header::CONNECTION, "Upgrade")
        .header(http::header::UPGRADE, "SPDY/3.1")
        .header("X-Stream-Protocol-Version", protocol)
        .body(Body::empty())
        .map_err(|error| RuntimeError::Refused(error.to_string()))?;
    let answer = api_call(client.send(request)).await?;
    if answer.status() != StatusCode::SWITCHING_PROTOCOLS {
        let code = answer.status().as_u16();
        let body = answer.into_body().collect().await.map_err(to_runtime_error)?.to_bytes();
        let status = serde_json::from_slice::<Status>(&body).unwrap_or_else(|_| Status {
            message: String::from_utf8_lossy(&body).into_owned(),
            ..Status::failure("", "")
        });
        return Err(to_runtime_error(kube::Error::Api(Box::new(Status { code, ..status }))));
    }
    let upgraded = hyper::upgrade::on(answer).await;
    upgraded.map(TokioIo::new).map_err(|error| to_runtime_error(kube::Error::HyperError(error)))
}
