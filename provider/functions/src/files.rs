//! Gets code, stored files and checkpoints from other nodes. The runner checks the hash of each file.

use alloy::primitives::Bytes;
use anyhow::{Result, ensure};
use iono_function_protocol::wire;
use iono_function_protocol::wire::{NodeStatus, Request};
use iono_runner_api::{CHUNK_BYTES, File, Runner};

use crate::peers::Peer;
use crate::version::Version;

/// Tries each ready peer whose status shows that it has the file. Returns whether the runner has it now.
pub(crate) async fn fetch_from_peers(
    version: &Version,
    runner: &Runner,
    file: &File,
    has_file: impl Fn(&NodeStatus) -> bool,
) -> bool {
    let state = version.state();
    for (node, status) in state.peers.ask_all::<NodeStatus>(wire::STATUS, &()).await {
        if status.is_ready
            && has_file(&status)
            && let Some(peer) = state.peers.get(node)
        {
            match copy(peer, runner, file).await {
                Ok(()) => return true,
                Err(error) => {
                    tracing::debug!(version = %version.id, node, %error, "a node does not give a file")
                }
            }
        }
    }
    false
}

async fn copy(peer: &Peer, runner: &Runner, file: &File) -> Result<()> {
    // For an empty part the runner says how much it has, so an interrupted copy goes on from there.
    let mut offset = runner.put_chunk(file, 0, bytes::Bytes::new()).await?;
    while offset < file.bytes {
        let chunk: Bytes = peer.ask(Request::Download(file.hash.clone(), offset)).await?;
        // With tiny parts, a peer could make the copy take for ever.
        let expected_bytes = (file.bytes - offset).min(CHUNK_BYTES as u64);
        ensure!(chunk.len() as u64 == expected_bytes, "a part has another length");
        let stored_bytes = runner.put_chunk(file, offset, chunk.0).await?;
        ensure!(stored_bytes > offset, "the runner has lost a part");
        offset = stored_bytes;
    }
    Ok(())
}
