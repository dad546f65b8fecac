//! Whether the endpoint that an operator has announced leads to its daemon. Otherwise the others cannot reach it.

use std::net::SocketAddr;
use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use iono_tasks::Periodic;
use iono_telemetry::Check;
use serde_json::Value;

use crate::peers::{MAX_ANSWER_BYTES, PeerResponse, Peers};

/// The time between two tries of the endpoint. The first comes after it too, when the daemon has read the chain.
const PAUSE: Duration = Duration::from_secs(30);

/// What the registry says of an operator.
#[derive(Debug, Clone)]
pub struct Announced {
    /// The operator's number.
    pub number: u32,
    /// The URL that the operator has announced.
    pub endpoint: String,
}

impl Announced {
    /// Asks the endpoint for its operator, as the others would reach it.
    ///
    /// # Errors
    /// When nobody answers there, or somebody else. The advice names `listen`.
    pub async fn verify(&self, peers: &Peers, listen: SocketAddr) -> Result<()> {
        let Self { number, endpoint } = self;
        let answer =
            peers.send(endpoint, "/v1/status", MAX_ANSWER_BYTES, |client, url| client.get(url)).await;
        let advice = format!(
            "it must lead to {listen} (operator.listen) from the internet; open the port, or announce another"
        );
        let status =
            match answer.with_context(|| format!("{endpoint} cannot be reached from here: {advice}"))? {
                PeerResponse::Taken(body) => serde_json::from_slice::<Value>(&body).unwrap_or_default(),
                PeerResponse::Refused { status, .. } => bail!("{endpoint} answers {status}: {advice}"),
            };
        ensure!(
            status["operator"] == *number,
            "{endpoint} does not answer as operator {number}: {advice}, or wait until the node has read the chain"
        );
        Ok(())
    }
}

/// Fails the health check while an endpoint is announced that does not lead to this daemon.
pub async fn watch(
    announced: impl Fn() -> Option<Announced>,
    peers: Peers,
    listen: SocketAddr,
    check: Check,
) {
    check.ok();
    let mut rounds = Periodic::starting_after_pause(PAUSE);
    while rounds.next().await {
        let outcome = match announced() {
            Some(announced) => announced.verify(&peers, listen).await,
            None => Ok(()),
        };
        match outcome {
            Ok(()) => check.ok(),
            Err(error) => check.fail(format!("{error:#}")),
        }
    }
}
