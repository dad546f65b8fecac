//! A command that makes a running workload's files fit for a copy.

use std::time::{Duration, Instant};

use futures::TryStreamExt as _;
use iono_client::lease::{ShellInput, ShellOutput, ShellRequest, ShellSession};
use iono_client::{Error, ErrorKind, Lease, Result};
use iono_manifest::{Service, VolumeKind};
use iono_time::{HOUR, MINUTE};
use serde::{Deserialize, Serialize};

const TIMEOUT: Duration = Duration::from_secs(HOUR);
/// How long a hook waits for a replica that does not run.
const START_TIMEOUT: Duration = Duration::from_secs(MINUTE);
const START_INTERVAL: Duration = Duration::from_secs(1);
/// Number of bytes that are shown from the end of a hook's errors.
const KEPT_ERROR_BYTES: usize = 300;

/// A command that runs in each replica of one service, such as one that writes a dump into the volume.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hook {
    /// A line for the image's `sh`.
    pub command: String,
    /// The service; `None` for the only one with a persistent volume.
    pub service: Option<String>,
}

impl Hook {
    /// The service in which the hook runs.
    pub fn service_among<'a>(&self, services: &'a [Service]) -> Result<&'a Service> {
        let is_meant = |service: &&Service| match &self.service {
            Some(name) => service.name == *name,
            None => service.volumes.iter().any(|volume| volume.kind == VolumeKind::Persistent),
        };
        if let [only] = services.iter().filter(is_meant).collect::<Vec<_>>()[..] {
            return Ok(only);
        }
        let names: Vec<&str> = services.iter().map(|service| service.name.as_str()).collect();
        Err(Error::new(
            ErrorKind::Usage,
            format!("the hook has to run in one of these services: {}", names.join(", ")),
        )
        .hint("name it with --hook-service"))
    }

    pub(crate) async fn run(&self, lease: &Lease, services: &[Service]) -> Result<()> {
        let service = self.service_among(services)?;
        for replica in 0..service.count.into() {
            let command = ["sh", "-c", &self.command].map(str::to_owned).to_vec();
            let request =
                ShellRequest { service: service.name.clone(), replica: Some(replica), command, tty: None };
            let ended = tokio::time::timeout(TIMEOUT, run_to_end(lease, &request)).await;
            ended.map_err(|_| Error::new(ErrorKind::Timeout, "the hook has not ended within an hour"))??;
        }
        Ok(())
    }
}

/// Starts a hook's command, and retries while the replica does not run. The replica may be about to start again, as it
/// is just after a snapshot that has stopped it.
async fn start(lease: &Lease, request: &ShellRequest) -> Result<ShellSession<Error>> {
    let deadline = Instant::now() + START_TIMEOUT;
    loop {
        match lease.shell(request).await {
            Err(failure) if failure.kind == ErrorKind::NotFound && Instant::now() < deadline => {
                tokio::time::sleep(START_INTERVAL).await;
            }
            started => return started,
        }
    }
}

async fn run_to_end(lease: &Lease, request: &ShellRequest) -> Result<()> {
    let mut session = start(lease, request).await?;
    // This fails only if the command has ended already.
    session.input.send(ShellInput::Eof).await.ok();
    let mut errors = Vec::new();
    while let Some(output) = session.output.try_next().await? {
        match output {
            ShellOutput::Stdout(_) => {}
            ShellOutput::Stderr(bytes) => {
                errors.extend(bytes);
                errors.drain(..errors.len().saturating_sub(KEPT_ERROR_BYTES));
            }
            ShellOutput::Exit(0) => return Ok(()),
            ShellOutput::Exit(code) => {
                let printed = String::from_utf8_lossy(&errors).replace(char::is_control, " ");
                let why = format!("the hook has ended with code {code}: {}", printed.trim());
                return Err(Error::new(ErrorKind::Workload, why)
                    .hint(format!("nothing was stored; try it in `iono shell {}`", lease.id())));
            }
        }
    }
    Err(Error::new(ErrorKind::Provider, "the hook was cut off"))
}
