//! Anvil's process.

use std::time::{Duration, Instant};

use alloy::providers::Provider as _;
use iono_error::{Error, ErrorContext as _, ErrorKind, Result};
use iono_tasks::Periodic;
use tokio::process::Child;

use super::rpc::Rpc;
use crate::folder::Folder;
use crate::process::Process;
use crate::state::State;
use crate::status::StatusFile;
use crate::{logs, ports, programs};

const NAME: &str = "anvil";
const START_TIMEOUT: Duration = Duration::from_secs(60);
const PROBE_PAUSE: Duration = Duration::from_millis(50);
/// Number of recent blocks whose state Anvil keeps. Like a public endpoint, Anvil answers for the state of recent
/// blocks only. Otherwise it writes gigabytes of older states to the disk.
const BLOCKS_WITH_STATE: u32 = 256;

/// The running Anvil process. It is killed when this is dropped.
pub(crate) struct Anvil {
    child: Child,
    folder: Folder,
    pub(crate) rpc: Rpc,
}

impl Anvil {
    /// Starts an empty chain that mines a block for each transaction.
    pub(crate) async fn start(folder: &Folder, state: &State, status: &StatusFile) -> Result<Self> {
        let mut command = programs::command(NAME)?;
        command
            .args(["--host", "127.0.0.1"])
            .args(["--port", &state.chain_port.to_string()])
            .args(["--chain-id", &state.chain_id.to_string()])
            .args(["--timestamp", &state.genesis_time.to_string()])
            .args(["--prune-history", &BLOCKS_WITH_STATE.to_string()])
            // The saved chain is loaded by one large request.
            .arg("--no-request-size-limit")
            // `eth_gasPrice` would add a tip of 1 gwei, which no sender pays. Functions take their fees from that price.
            .arg("--disable-min-priority-fee")
            // It would log every request of every daemon.
            .arg("--quiet")
            .stdout(logs::append_to(folder, NAME)?)
            .stderr(logs::append_to(folder, NAME)?);
        let child = command.spawn().or_fail(ErrorKind::Setup, "cannot start Anvil")?;
        status.update(|status| status.anvil = child.id().and_then(Process::find));

        let mut anvil = Self { child, folder: folder.clone(), rpc: Rpc::new(state.chain_port)? };
        anvil.wait_until_it_answers(state).await?;
        Ok(anvil)
    }

    /// Waits until Anvil answers. Another program may have taken the port a moment ago. Only the chain id shows that
    /// the answer is this Anvil's.
    async fn wait_until_it_answers(&mut self, state: &State) -> Result<()> {
        let start = Instant::now();
        let mut probes = Periodic::starting_now(PROBE_PAUSE);
        while probes.next().await {
            let answer = tokio::time::timeout(START_TIMEOUT, self.rpc.anvil.get_chain_id()).await;
            if matches!(answer, Ok(Ok(answered_id)) if answered_id == state.chain_id) {
                break;
            }
            let has_ended = !matches!(self.child.try_wait(), Ok(None));
            if has_ended {
                ports::require_free_for_new_chain(state.chain_port, ports::is_free)?;
            }
            if has_ended || start.elapsed() > START_TIMEOUT {
                return Err(logs::error_with_log(&self.folder, NAME, "Anvil does not start:")
                    .hint("the devnet needs the Anvil of Foundry 1.7 or later; `foundryup` updates it"));
            }
        }
        Ok(())
    }

    /// Returns when Anvil has ended by itself.
    pub(crate) async fn ended(&mut self) -> Error {
        let _ = self.child.wait().await;
        logs::error_with_log(&self.folder, NAME, "Anvil has ended")
            .hint("`iono devnet` goes on from the saved chain")
    }

    /// Kills Anvil, and returns when its port is free.
    pub(crate) async fn kill(mut self) {
        let _ = self.child.kill().await;
    }
}
