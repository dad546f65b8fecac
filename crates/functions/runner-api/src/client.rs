//! The client by which a node talks to `function-runner`, the *runner*, which executes a function's code inside its
//! lease. That code is a stranger's, so the client limits the size of each response and the time that it waits for it.

use std::error::Error;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http::{Method, Request, StatusCode};
use http_body_util::{BodyExt, Full, Limited};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::time::timeout;

use crate::connection::Link;
use crate::wire::{CODE_HEADER, CallFrom, MAX_BODY_BYTES, is_hash};
use crate::{
    Answer, Call, CallResponse, Caller, Checkpoint, Connector, File, Gate, MAX_BYTES, Outcome, Status, relay,
};

/// Most bytes of a file in one request.
pub const CHUNK_BYTES: usize = 1 << 20;

/// How long the runner has to answer a request that only reads.
const READ_TIME: Duration = Duration::from_secs(60);
/// How long the runner has for a request for which it may hash or copy a whole file.
const FILE_TIME: Duration = Duration::from_secs(10 * 60);
/// How long the runner has for a call. This is above the longest run and its wait in the queue.
const CALL_TIME: Duration = Duration::from_secs(20 * 60);
const MAX_REFUSAL_BYTES: usize = 1_024;

/// Why a request has no answer.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum RunnerError {
    /// No valid response came. The request may have had its effect.
    #[error("cannot reach the function's runner: {0}")]
    Unreachable(String),
    /// The runner cannot take this: it is not ready or busy, or a position or hash is wrong.
    #[error("the function's runner refused: {0}")]
    Refused(String),
}

/// The client of one runner. Clones share one connection.
#[derive(Clone)]
pub struct Runner {
    link: Arc<Link>,
    /// The value of the header that names the code.
    code: Option<String>,
}

impl Runner {
    /// Makes a client, which connects at its first request.
    #[must_use]
    pub fn new(connector: Arc<dyn Connector>) -> Self {
        Self { link: Arc::new(Link::new(connector)), code: None }
    }

    /// A client whose requests name this code. A runner that was started with `--any-code` holds the code of several
    /// versions at once, and has to be told which one a request is for.
    #[must_use]
    pub fn for_code(&self, code: &File) -> Self {
        Self { link: self.link.clone(), code: Some(format!("{}-{}", code.hash, code.bytes)) }
    }

    /// Has the runner make room for this client's code. Unless this is repeated every few seconds, newer code may
    /// displace it.
    ///
    /// # Errors
    /// When the code is too large, or all other code is in use.
    pub async fn keep_code(&self) -> Result<(), RunnerError> {
        self.repeatable(Method::PUT, "code", Bytes::new(), READ_TIME).await.map(drop)
    }

    /// What the runner can do now.
    ///
    /// # Errors
    /// When it is unreachable.
    pub async fn status(&self) -> Result<Status, RunnerError> {
        decode(&self.repeatable(Method::GET, "status", Bytes::new(), READ_TIME).await?)
    }

    /// Runs a call. It is sent once, since it may have effects.
    ///
    /// # Errors
    /// When the runner is not ready or busy, or a database is at another position.
    pub async fn call(&self, call: &Call) -> Result<Answer, RunnerError> {
        let answer = self.send_call("call", call, encode(call)?).await?;
        check_output(call, &answer)?;
        Ok(answer)
    }

    /// Runs a call by the rules of a definition's format 2: the code sees its caller, a retry keeps its idempotency
    /// key, and an error names the [rule](crate::EgressError) that a request has broken.
    ///
    /// # Errors
    /// As [`Runner::call`].
    pub async fn call_from(&self, caller: Caller, call: &Call) -> Result<Outcome, RunnerError> {
        let body = encode(&CallFrom { caller, call: call.clone() })?;
        let outcome: Outcome = self.send_call("call-from", call, body).await?;
        check_output(call, &outcome.answer)?;
        Ok(outcome)
    }

    async fn send_call<T: DeserializeOwned>(
        &self,
        path: &str,
        call: &Call,
        body: Bytes,
    ) -> Result<T, RunnerError> {
        if call.input.len() > MAX_BYTES {
            return Err(RunnerError::Refused(format!("the input is above {MAX_BYTES} bytes; send less")));
        }
        let exchange = self.exchange(Method::POST, path, body);
        decode(&timeout(CALL_TIME, exchange).await.map_err(|_| silent(CALL_TIME))??)
    }

    /// Uploads up to [`CHUNK_BYTES`] of a file, and returns how many bytes the runner now has. A chunk at another
    /// offset than that is ignored, and an empty one only asks.
    ///
    /// # Errors
    /// When the runner does not want this file, or the complete file has another hash, which discards it.
    pub async fn put_chunk(&self, file: &File, offset: u64, chunk: Bytes) -> Result<u64, RunnerError> {
        if chunk.len() > CHUNK_BYTES {
            return Err(RunnerError::Refused(format!("the chunk is above {CHUNK_BYTES} bytes; split it")));
        }
        let path = format!("{}/{}", chunk_path(&file.hash, offset)?, file.bytes);
        decode(&self.repeatable(Method::PUT, &path, chunk, FILE_TIME).await?)
    }

    /// Reads up to [`CHUNK_BYTES`] of a complete file or a checkpoint. At its end, the chunk is empty.
    ///
    /// # Errors
    /// When the runner does not have it.
    pub async fn chunk(&self, hash: &str, offset: u64) -> Result<Bytes, RunnerError> {
        self.repeatable(Method::GET, &chunk_path(hash, offset)?, Bytes::new(), READ_TIME).await
    }

    /// Sets a database to one of its checkpoints or an uploaded one, or empties it.
    ///
    /// # Errors
    /// When the runner does not have the file, or the file is at another position.
    pub async fn restore(&self, checkpoint: Option<&Checkpoint>) -> Result<(), RunnerError> {
        self.repeatable(Method::POST, "restore", encode(&checkpoint)?, FILE_TIME).await.map(drop)
    }

    /// Carries the function's outbound connections through a gate, until it is dropped (SS-11).
    pub async fn relay(&self, gate: Arc<dyn Gate>) {
        relay::run(&self.link, gate).await;
    }

    /// Sends a request again if the shared connection turns out to be broken.
    async fn repeatable(
        &self,
        method: Method,
        path: &str,
        body: Bytes,
        limit: Duration,
    ) -> Result<Bytes, RunnerError> {
        let attempts = async {
            // A runner that takes no connection gets no second try.
            self.link.sender().await.map_err(|error| unreachable(&error))?;
            match self.exchange(method.clone(), path, body.clone()).await {
                Err(RunnerError::Unreachable(_)) => self.exchange(method, path, body).await,
                outcome => outcome,
            }
        };
        timeout(limit, attempts).await.map_err(|_| silent(limit))?
    }

    async fn exchange(&self, method: Method, path: &str, body: Bytes) -> Result<Bytes, RunnerError> {
        let mut request = Request::builder().method(method).uri(format!("http://runner/{path}"));
        if let Some(code) = &self.code {
            request = request.header(CODE_HEADER, code);
        }
        let request = request.body(Full::new(body)).map_err(|error| unreachable(&error))?;
        let mut sender = self.link.sender().await.map_err(|error| unreachable(&error))?;
        let broken = |error: &dyn Error| {
            self.link.reset();
            unreachable(error)
        };
        let (head, body) = sender.send_request(request).await.map_err(|error| broken(&error))?.into_parts();
        let body = Limited::new(body, MAX_BODY_BYTES).collect().await;
        let body = body.map_err(|error| broken(&*error))?.to_bytes();
        if head.status.is_success() {
            return Ok(body);
        }
        if head.status == StatusCode::NOT_FOUND {
            return Err(RunnerError::Refused(
                "it does not know this request; upgrade function-runner".into(),
            ));
        }
        Err(RunnerError::Refused(String::from_utf8_lossy(&body[..body.len().min(MAX_REFUSAL_BYTES)]).into()))
    }
}

fn check_output(call: &Call, answer: &CallResponse) -> Result<(), RunnerError> {
    // A write to a database is exempt. If it is repeated, the runner returns its stored answer, whatever the limit is.
    if call.write.is_none() && answer.output.as_ref().is_ok_and(|output| output.len() > call.max_output) {
        return Err(RunnerError::Unreachable("its output is above the call's limit".into()));
    }
    Ok(())
}

fn chunk_path(hash: &str, offset: u64) -> Result<String, RunnerError> {
    if !is_hash(hash) {
        return Err(RunnerError::Refused("a file's hash must be 64 small hexadecimal digits".into()));
    }
    Ok(format!("files/{hash}/{offset}"))
}

fn encode(value: &impl Serialize) -> Result<Bytes, RunnerError> {
    postcard::to_vec(value).map(Bytes::from).map_err(|error| unreachable(&error))
}

fn decode<T: DeserializeOwned>(body: &[u8]) -> Result<T, RunnerError> {
    postcard::from_bytes(body).map_err(|error| {
        RunnerError::Unreachable(format!("its response is malformed ({error}); check its version"))
    })
}

fn unreachable(error: &dyn Error) -> RunnerError {
    let cause = error.source().map(|cause| format!(": {cause}")).unwrap_or_default();
    RunnerError::Unreachable(format!("{error}{cause}"))
}

fn silent(limit: Duration) -> RunnerError {
    RunnerError::Unreachable(format!("no response within {} seconds", limit.as_secs()))
}
