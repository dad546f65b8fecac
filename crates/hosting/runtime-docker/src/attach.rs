//! Reads the output of containers as it is written. The engine logs a line only at its end, so this is the only way to
//! see an unfinished line, such as a progress bar.

use std::sync::Arc;

use async_trait::async_trait;
use bollard::container::LogOutput;
use bollard::query_parameters::AttachContainerOptionsBuilder;
use futures::StreamExt as _;
use iono_primitives::LeaseId;
use iono_runtime::unfinished::{OutputSources, OutputStream, RunningReplica};
use iono_runtime::{OutputKind, RuntimeError};

use crate::engine::labels::Container;
use crate::engine::{Engine, to_runtime_error};

/// The containers of a lease, or of one of its services.
pub(crate) struct ContainerOutputs {
    pub(crate) engine: Arc<Engine>,
    pub(crate) lease: LeaseId,
    pub(crate) service: Option<String>,
}

#[async_trait]
impl OutputSources for ContainerOutputs {
    async fn list(&self) -> Result<Vec<RunningReplica>, RuntimeError> {
        let all = self.engine.find_containers(self.lease, self.service.as_deref(), None).await?;
        let running = all.into_iter().filter(Container::is_running);
        Ok(running
            .map(|Container { id, service, replica, .. }| RunningReplica { id, service, replica })
            .collect())
    }

    async fn attach(&self, id: &str) -> Result<OutputStream, RuntimeError> {
        let options = AttachContainerOptionsBuilder::default().stream(true).stdout(true).stderr(true).build();
        let attached =
            self.engine.docker()?.attach_container(id, Some(options)).await.map_err(to_runtime_error)?;
        // The engine ends the output when the input is closed.
        let state = (attached.output, attached.input);
        let pieces = futures::stream::unfold(state, |(mut output, input)| async move {
            let piece = output.next().await?.ok()?;
            let kind = if matches!(piece, LogOutput::StdErr { .. }) {
                OutputKind::Stderr
            } else {
                OutputKind::Stdout
            };
            Some(((kind, piece.into_bytes()), (output, input)))
        });
        Ok(pieces.boxed())
    }
}
