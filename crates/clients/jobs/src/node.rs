//! The connection to one container of a lease: requests to `follower.sh`, and its answers.

use std::time::{Duration, Instant};

use futures::TryStreamExt as _;
use iono_client::lease::{ShellInput, ShellOutput, ShellSession};
use iono_client::{Error, ErrorKind, Lease, Result};

use crate::answer::{Answer, Invalid, MAX_LINE_BYTES, parse};
use crate::context::Context;
use crate::event::JobEvent;
use crate::manifest::SERVICE;
use crate::payment;

const ANSWER_TIMEOUT: Duration = Duration::from_secs(45);
const RECONNECT_DELAY: Duration = Duration::from_secs(1);

/// Why a node gives no answer.
#[derive(Debug)]
pub(crate) enum Interruption {
    LeaseEnded,
    DiskFull,
    Failed(Error),
}

pub(crate) struct Node {
    pub(crate) rank: u32,
    session: Option<ShellSession<Error>>,
}

impl Node {
    pub(crate) fn new(rank: u32) -> Self {
        Self { rank, session: None }
    }

    /// Connects again until the provider's time is over. That does not count while the chain is unreachable too: then
    /// this machine is offline.
    pub(crate) async fn ask(
        &mut self,
        context: &Context,
        lease: &Lease,
        request: &str,
    ) -> Result<Answer, Interruption> {
        let (limit, mut since) = (Duration::from_secs(context.spec().provider_timeout.into()), None);
        loop {
            let error = match in_time(self.ask_once(lease, request)).await {
                Ok(answer) => return Ok(answer),
                Err(error) if error.kind == ErrorKind::Workload => return Err(Interruption::Failed(error)),
                Err(error) => error,
            };
            match payment::seconds_left(&context.client, lease.id()).await {
                Ok(0) => return Err(Interruption::LeaseEnded),
                Ok(_) if since.is_some_and(|since: Instant| since.elapsed() > limit) => {
                    return Err(Interruption::Failed(error));
                }
                Ok(_) if since.is_none() => {
                    since = Some(Instant::now());
                    context.emit(JobEvent::Reconnecting { lease: lease.id() });
                }
                Ok(_) => {}
                Err(_) => since = None,
            }
            tokio::time::sleep(RECONNECT_DELAY).await;
        }
    }

    /// The session is kept only after a whole answer, so the call may be cancelled.
    async fn ask_once(&mut self, lease: &Lease, request: &str) -> Result<Answer> {
        let mut session = match self.session.take() {
            Some(session) => session,
            None => shell(lease, self.rank, ["/bin/sh", "-c", include_str!("follower.sh")]).await?,
        };
        // If it has ended, its output tells why.
        drop(session.input.send(ShellInput::Stdin(format!("{request}\n").into())).await);
        let mut received = Vec::new();
        while let Some(output) = session.output.try_next().await? {
            if let ShellOutput::Stdout(bytes) = output {
                received.extend_from_slice(&bytes);
                if let Some(answer) = parse(&received).map_err(failure)? {
                    self.session = Some(session);
                    return Ok(answer);
                }
            }
        }
        Err(Error::new(ErrorKind::Provider, "the container has ended"))
    }
}

/// The start of what a short command writes.
pub(crate) async fn output_of<'a>(
    lease: &Lease,
    rank: u32,
    command: impl IntoIterator<Item = &'a str>,
) -> Result<String> {
    let (mut session, mut text) = (shell(lease, rank, command).await?, Vec::new());
    let read = async {
        while let Some(output) = session.output.try_next().await? {
            if let ShellOutput::Stdout(bytes) = output {
                text.extend(bytes.iter().take(MAX_LINE_BYTES - text.len()));
            }
        }
        Ok(String::from_utf8_lossy(&text).into_owned())
    };
    in_time(read).await
}

async fn shell<'a>(
    lease: &Lease,
    rank: u32,
    command: impl IntoIterator<Item = &'a str>,
) -> Result<ShellSession<Error>> {
    let command = command.into_iter().map(str::to_owned).collect();
    lease.replica(Some(SERVICE), Some(rank)).await?.shell(command, None, None).await
}

async fn in_time<T>(request: impl Future<Output = Result<T>>) -> Result<T> {
    let late = |_| Err(Error::new(ErrorKind::Provider, "the container does not answer"));
    tokio::time::timeout(ANSWER_TIMEOUT, request).await.unwrap_or_else(late)
}

fn failure(invalid: Invalid) -> Error {
    match invalid {
        Invalid::Unreadable => Error::new(ErrorKind::Provider, "the container's answer cannot be read"),
        Invalid::Lacks(program) => {
            Error::new(ErrorKind::Workload, format!("the image lacks `{program}`, which a job needs"))
                .hint("take an image with coreutils or busybox")
        }
    }
}
