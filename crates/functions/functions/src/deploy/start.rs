//! Sends a version's files to its nodes, and waits until all have joined.

use std::time::{Duration, Instant};

use futures::future::join_all;
use iono_bindings::FunctionVersion;
use iono_client::{Error, ErrorKind, Result};

use super::DeployOptions;
use crate::function::{Function, Version};
use crate::nodes::Node;
use crate::project::Plan;

const POLL: Duration = Duration::from_millis(500);
/// Longest time in which nothing changes.
const TIMEOUT: Duration = Duration::from_secs(600);
/// Longest time for which an RPC is expected to answer from a block before one that it has shown.
const MAX_RPC_LAG: Duration = Duration::from_secs(30);

impl Function {
    pub(super) async fn start(
        &self,
        version: &Version,
        plan: &Plan,
        options: &DeployOptions<'_>,
    ) -> Result<FunctionVersion> {
        let nodes = self.nodes(version).await?;
        let (mut shown, mut since) = (String::new(), Instant::now());
        loop {
            let record = self.record(version.id).await?;
            if record.startsAt != 0 {
                return Ok(record);
            }
            let missing = nodes.iter().zip(&record.nodes).filter(|(_, node)| node.provider == 0);
            let states =
                join_all(missing.map(|(node, _)| self.prepare(node, plan, options)).collect::<Vec<_>>())
                    .await;
            let text = states.into_iter().collect::<Result<Vec<_>>>()?.join("; ");
            if text != shown {
                (options.progress)(&text);
                (shown, since) = (text, Instant::now());
            } else if since.elapsed() > TIMEOUT {
                return Err(unfinished(ErrorKind::Timeout, format!("not all nodes have joined: {shown}")));
            }
            tokio::time::sleep(POLL).await;
        }
    }

    /// Reads the function again after all nodes of a version have joined. Without a delay that version is then the
    /// current one. An answer from an earlier block would make the leases of the version before look needed.
    pub(super) async fn after_start_of(&self, version: &Version) -> Result<Self> {
        let began = Instant::now();
        loop {
            let function = self.again().await?;
            let is_behind = function.info.delay == 0 && function.info.next == version.id;
            if !is_behind || began.elapsed() > MAX_RPC_LAG {
                return Ok(function);
            }
            tokio::time::sleep(POLL).await;
        }
    }

    /// Says what the node waits for.
    async fn prepare(&self, node: &Node, plan: &Plan, options: &DeployOptions<'_>) -> Result<String> {
        let about =
            |text: &str| format!("provider {} {}", node.provider, text.replace(char::is_control, " "));
        let status = match node.status().await {
            Ok(status) => status,
            Err(error) if error.code() == Some("not_found") => return Ok(about("reads the version")),
            Err(error) => return Ok(about(&format!("does not answer: {error}"))),
        };
        if let Some(refusal) = status.refusal {
            return Err(unfinished(ErrorKind::Provider, about(&format!("does not join: {refusal}"))));
        }
        for (file, path) in plan.definition.files().iter().zip(&plan.paths) {
            if status.missing.contains(file) {
                (options.progress)(&about(&format!("gets {}", path.display())));
                match node.upload(self, &options.key, (file, path)).await {
                    Err(error) if error.kind == ErrorKind::Provider => return Ok(error.message),
                    other => other?,
                }
            }
        }
        Ok(about(status.waiting.as_deref().unwrap_or("joins")))
    }
}

fn unfinished(kind: ErrorKind, why: String) -> Error {
    Error::new(kind, why).hint(
        "the leases cost rent: deploy again, with --replace PROVIDER for another node, or end them with `iono fn close`",
    )
}
