//! Solves puzzles for the gateway of a light node, which checks that the machine has what it offers (SP-34), or has it
//! prove a part of its own task. Each connection is one check: its first request asks to solve a puzzle, the next ones
//! are questions about the solution. The program in the challenge's container answers all of them.

use std::time::Duration;

use anyhow::{Context as _, Error, Result, bail, ensure};
use iono_primitives::LeaseId;
use iono_puzzle::{Puzzle, RUNNER_PORT, RunnerReply, RunnerRequest};
use iono_puzzle_client::{Proof, ask_until_proven, solve};
use iono_runtime::{Runtime, RuntimeError};
use iono_tasks::Backoff;
use tokio::io::{
    AsyncBufReadExt as _, AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _, BufReader,
    copy_bidirectional,
};
use tokio::net::TcpStream;

use super::ChallengeEngine;
use super::container::{self, RunnerSource};
use crate::challenge_room::Needs;
use crate::node::HostNode;

/// The number that stands for a slot in a gateway's check, which belongs to no slot.
const SLOT: u64 = 0;
/// Time for solving a puzzle. The puzzle's size is chosen to fit this time.
pub const SOLVE_TIME: Duration = Duration::from_secs(300);
/// Shortest duration of a check. The gateway names the duration, after which the container is removed.
const MIN_CHECK_TIME: Duration = Duration::from_secs(600);
/// Longest duration of a check, whatever the gateway names.
const MAX_CHECK_TIME: Duration = Duration::from_secs(3_600);
/// Timeout for the gateway's first request.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// Maximum length of the first request in bytes.
const MAX_REQUEST: u64 = 4_096;
/// Two minutes of attempts to remove a check's container, which outlast a restart of the engine.
const REMOVAL_RETRY: Backoff = Backoff::constant(Duration::from_secs(2)).attempts(60);

/// Answers one check. The gateway gets the reason when that is not possible.
pub async fn serve(node: &HostNode, engine: &dyn ChallengeEngine, gateway: TcpStream) {
    let mut gateway = BufReader::new(gateway);
    let Err(error) = answer(node, engine, &mut gateway).await else { return };
    let error = format!("{error:#}");
    tracing::info!(error, "a check by the gateway ended early");
    if let Ok(mut reply) = serde_json::to_vec(&RunnerReply::Error(error)) {
        reply.push(b'\n');
        // The gateway may have gone.
        let _ = gateway.write_all(&reply).await;
    }
}

async fn answer(
    node: &HostNode,
    engine: &dyn ChallengeEngine,
    gateway: &mut BufReader<TcpStream>,
) -> Result<()> {
    let mut request = Vec::new();
    let mut first = (&mut *gateway).take(MAX_REQUEST);
    tokio::time::timeout(REQUEST_TIMEOUT, first.read_until(b'\n', &mut request)).await??;
    let Ok(RunnerRequest::Solve { solve: puzzle, seconds }) = serde_json::from_slice(&request) else {
        bail!("the first request has to ask for the solution of a puzzle");
    };

    // Set the hardware aside. A lease that needs it ends the check.
    let needs = if puzzle.is_in_rounds() {
        // A puzzle in rounds sets only memory and disk aside, so its cores are compared with the offer, in whole cores.
        let offered_millicores = node.offer().cpu.next_multiple_of(1_000);
        let asked_millicores = u64::from(puzzle.size.cores_tenths) * 100;
        ensure!(asked_millicores <= offered_millicores, "this machine offers fewer cores");
        Needs::parts(vec![(None, puzzle.size)])
    } else {
        Needs::whole(&puzzle.size)
    };
    let room = node.challenge_room.try_take(&node.free_beside_leases(), &needs).map_err(Error::msg)?;
    let room = room.context("another check is not over yet")?;
    let runtime = engine.open().await?;
    let source = RunnerSource::find(&node.config())?;
    // A killed daemon may have left the container of an earlier check.
    container::remove_all(&*runtime, None).await?;

    // Start the container, pass it the first request, and then connect it with the gateway.
    let solve = async {
        let address = container::start_one(&*runtime, &source, SLOT, puzzle).await?;
        let mut runner = TcpStream::connect((address, RUNNER_PORT)).await?;
        runner.write_all(&request).await?;
        copy_bidirectional(gateway, &mut runner).await?;
        Ok(())
    };
    let check_time = Duration::from_secs(seconds.into()).clamp(MIN_CHECK_TIME, MAX_CHECK_TIME);
    let solved = tokio::select! {
        solved = solve => solved,
        () = room.needed() => Err(Error::msg("a lease needs the resources")),
        () = tokio::time::sleep(check_time) => Err(Error::msg("the gateway took too long")),
    };
    remove_container(&*runtime).await?;
    solved
}

/// Removes the check's container. A restart of the engine ends a check and makes the first attempts fail, and the
/// container would then hold its memory until the next check.
async fn remove_container(runtime: &dyn Runtime) -> Result<(), RuntimeError> {
    REMOVAL_RETRY.retry(|| runtime.remove(LeaseId(SLOT)), |_| true).await
}

/// Checks a light node through a connection to its [`serve`].
///
/// # Errors
/// When the light node gives no proof, with its reason.
pub async fn check<S: AsyncRead + AsyncWrite + Unpin>(stream: S, puzzle: Puzzle) -> Result<Proof> {
    let mut stream = BufReader::new(stream);
    let commitment = solve(&mut stream, puzzle, SOLVE_TIME).await?;
    Ok(ask_until_proven(&mut stream, puzzle, &commitment, Duration::ZERO).await?)
}
