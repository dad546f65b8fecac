//! Requests to `slark-runner`: JSON objects, one a line.
//!
//! That program runs in the container of a challenge. It first *solves* a puzzle, by filling memory and disk space.
//! After that it *answers* questions: it works on what depends on an asker's random nonce, and proves that work. A
//! *round* is one question with the nonces of several askers.

use std::net::IpAddr;
use std::time::Duration;

use iono_puzzle::{
    Commitment, Puzzle, PuzzleError, PuzzleResponse, RUNNER_PORT, Round, RunnerReply, RunnerRequest,
};
use tokio::io::{
    AsyncBufRead, AsyncBufReadExt as _, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _, BufReader,
};
use tokio::net::TcpStream;

/// The timeout of an answer, on which the program works for some seconds.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(60);
/// How long the reply may take after the time for solving is over.
const REPLY_TIMEOUT: Duration = Duration::from_secs(10);
/// Maximum size of a reply in bytes.
const MAX_REPLY: u64 = 4 << 20;

/// Why the program did not do what it was asked for.
#[derive(Debug, thiserror::Error)]
pub enum RunnerError {
    /// The connection failed.
    #[error("`slark-runner` does not answer: {0}")]
    Unreachable(#[from] std::io::Error),
    /// The program did not reply in time.
    #[error("`slark-runner` did not answer in time")]
    Late,
    /// The program reported an error.
    #[error("{0}")]
    Refused(String),
    /// The reply is not one to the request.
    #[error("`slark-runner` gave an unknown answer: {0}; is it of this version?")]
    Malformed(String),
    /// The answer is to another question.
    #[error("the answer is wrong: {0}")]
    Wrong(#[from] PuzzleError),
}

/// A connection to the program in a challenge's container. Use one for each operator, so that those who ask together
/// are answered together.
///
/// # Errors
/// When nothing listens there.
pub async fn connect(runner: IpAddr) -> Result<BufReader<TcpStream>, RunnerError> {
    let stream = TcpStream::connect((runner, RUNNER_PORT)).await?;
    stream.set_nodelay(true)?;
    Ok(BufReader::new(stream))
}

/// Has the program solve a puzzle; returns at once if it has done so.
///
/// # Errors
/// [`RunnerError`], such as when the machine lacks what the puzzle needs.
pub async fn solve(
    runner: &mut (impl AsyncBufRead + AsyncWrite + Unpin),
    puzzle: Puzzle,
    time: Duration,
) -> Result<Commitment, RunnerError> {
    let seconds = u32::try_from(time.as_secs()).unwrap_or(u32::MAX);
    match ask(runner, &RunnerRequest::Solve { solve: puzzle, seconds }, time + REPLY_TIMEOUT).await? {
        RunnerReply::Commitment(commitment) => Ok(commitment),
        _ => Err(RunnerError::Malformed("no commitment".to_owned())),
    }
}

/// Has the program answer a question.
///
/// # Errors
/// [`RunnerError`], such as when no puzzle is solved.
pub async fn answer(
    runner: &mut (impl AsyncBufRead + AsyncWrite + Unpin),
    nonce: [u8; 32],
) -> Result<PuzzleResponse, RunnerError> {
    ask_for_answer(runner, &RunnerRequest::Answer { answer: nonce }).await
}

/// Has the program answer a round.
///
/// # Errors
/// As [`answer`].
pub async fn answer_round(
    runner: &mut (impl AsyncBufRead + AsyncWrite + Unpin),
    round: Round,
) -> Result<PuzzleResponse, RunnerError> {
    ask_for_answer(runner, &RunnerRequest::Round { round }).await
}

async fn ask_for_answer(
    runner: &mut (impl AsyncBufRead + AsyncWrite + Unpin),
    request: &RunnerRequest,
) -> Result<PuzzleResponse, RunnerError> {
    match ask(runner, request, ANSWER_TIMEOUT).await? {
        RunnerReply::Answer(answer) => Ok(*answer),
        _ => Err(RunnerError::Malformed("no answer".to_owned())),
    }
}

async fn ask(
    runner: &mut (impl AsyncBufRead + AsyncWrite + Unpin),
    request: &RunnerRequest,
    timeout: Duration,
) -> Result<RunnerReply, RunnerError> {
    let exchange = async {
        let mut line = serde_json::to_vec(request).expect("plain data always becomes JSON");
        line.push(b'\n');
        runner.write_all(&line).await?;
        let mut reply = Vec::new();
        runner.take(MAX_REPLY).read_until(b'\n', &mut reply).await?;
        Ok::<_, std::io::Error>(reply)
    };
    let reply = tokio::time::timeout(timeout, exchange).await.map_err(|_| RunnerError::Late)??;
    match serde_json::from_slice(&reply) {
        Ok(RunnerReply::Error(error)) => Err(RunnerError::Refused(error)),
        Ok(reply) => Ok(reply),
        Err(error) => Err(RunnerError::Malformed(error.to_string())),
    }
}
