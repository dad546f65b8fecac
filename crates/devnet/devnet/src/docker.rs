//! The machine's Docker, through its command line.

use std::path::PathBuf;

use iono_error::{Error, ErrorKind, Result};

use crate::programs;

/// Runs `docker` and returns what it prints.
pub(crate) async fn run(arguments: &[&str]) -> Result<String> {
    let description = format!("docker {}", arguments.first().unwrap_or(&""));
    programs::output(programs::command("docker")?.args(arguments), &description).await
}

/// What a provider's configuration has to say about the engine that `docker` talks to.
#[derive(Debug)]
pub(crate) struct Engine {
    pub(crate) socket: PathBuf,
    /// The folder of its images and containers.
    pub(crate) storage_path: PathBuf,
    /// Whether providers can set the firewall rules that keep containers off private networks.
    pub(crate) can_guard: bool,
}

impl Engine {
    pub(crate) async fn inspect() -> Result<Self> {
        let address = run(&["context", "inspect", "--format", "{{.Endpoints.docker.Host}}"]).await?;
        let Some(socket) = address.strip_prefix("unix://") else {
            return Err(Error::new(
                ErrorKind::Setup,
                "`docker` is set to use an engine that has no socket here",
            ));
        };
        // Unlike `docker info`, this fails in every version if the engine does not answer.
        run(&["version", "--format", "{{.Server.Version}}"]).await?;
        let storage_path = run(&["info", "--format", "{{.DockerRootDir}}"]).await?;
        let can_guard = is_root() && programs::find("iptables").is_some();
        Ok(Self { socket: socket.into(), storage_path: storage_path.into(), can_guard })
    }
}

pub(crate) fn is_root() -> bool {
    nix::unistd::geteuid().is_root()
}
