//! Gets code, stored files and checkpoints from other nodes. The runner checks each hash.

use alloy::primitives::Bytes;
use anyhow::{Result, ensure};
use iono_functions::wire::{self, NodeStatus, Request};
use iono_runner_api::File;

use super::Member;
use crate::peers::Peer;
use crate::workload::Workload;

impl Member {
    /// Asks the peers that state that they have it. Returns whether the runner has it now.
    pub(super) async fn fetch(
        &self,
        workload: &Workload,
        file: &File,
        has: impl Fn(&NodeStatus) -> bool,
    ) -> bool {
        let state = self.state();
        for (node, status) in state.peers.ask_all::<NodeStatus>(wire::STATUS, &()).await {
            let Some(peer) = state.peers.get(node).filter(|_| status.is_ready && has(&status)) else {
                continue;
            };
            match copy(peer, workload, file).await {
                Ok(()) => return true,
                Err(error) => {
                    tracing::debug!(version = %self.version, node, %error, "a node does not give a file")
                }
            }
        }
        false
    }
}

async fn copy(peer: &Peer, workload: &Workload, file: &File) -> Result<()> {
    let mut offset = workload.runner.put_chunk(file, 0, bytes::Bytes::new()).await?;
    while offset < file.bytes {
        let chunk: Bytes = peer.ask(Request::Download(file.hash.clone(), offset)).await?;
        let expected = (file.bytes - offset).min(iono_runner_api::CHUNK_BYTES as u64);
        ensure!(chunk.len() as u64 == expected, "a part has another length");
        let before = offset;
        offset = workload.runner.put_chunk(file, before, chunk.0).await?;
        ensure!(offset > before, "the runner has lost a part");
    }
    Ok(())
}
